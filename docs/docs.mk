# Makes the manual's pictures and the notebooks again.

pictures: PLOT = $(ANALYZE) plot --dir notebooks/data/recorded.tar.zst
pictures: STUDY = $(ANALYZE) plot docs/pictures/start.tar.zst
pictures: FIGURE = $(ANALYZE) plot docs/pictures/levels.tar.zst --width 85mm --title ''
pictures: needs-build build ## Redraw the manual's example plots; docs/results/ and docs/tune.md have their own commands
	$(FIGURE) --kind throughput --by value --output docs/pictures/levels-throughput.svg
	$(FIGURE) --kind cdf --by value --scale linear --output docs/pictures/levels-cdf.svg
	$(FIGURE) --kind overview --output docs/pictures/levels-overview.svg
	$(STUDY) --pattern loss20_mid --kind requests --where 'repeat = 1' --output docs/pictures/start-requests.svg
	$(STUDY) --pattern 'loss*' --kind cdf --by value --scale linear --width 85mm --title '' --output docs/pictures/start-cdf.svg
	$(PLOT) --kind latency --pattern 'slowleader_mid5*' --output docs/pictures/latency.svg
	$(PLOT) --kind cdf --pattern 'delay*_full' --pattern loss5_full --output docs/pictures/cdf.svg
	$(PLOT) --kind delta --sweep 20270102_092515_follower --output docs/pictures/delta.svg
	$(PLOT) --kind latency --by label,role --pattern delay50_follower_clients_round-robin --output docs/pictures/by-member.svg
	tar -xf tests/fixtures/incidents/recorded.tar.zst -C $(TARGET) --exclude label.json fsync3-leader
	$(ANALYZE) diagnose $(TARGET)/fsync3-leader --svg docs/pictures/diagnosis.svg
	$(ANALYZE) plot docs/pictures/loss.tar.zst 'loss*_mid' --output docs/pictures/loss.svg
	$(ANALYZE) plot docs/pictures/loss.tar.zst --kind requests --output docs/pictures/requests.svg

notebooks: needs-etcd needs-demo build python-env ## Record notebooks/data anew (13 minutes), and run the notebooks
	notebooks/data/record $(RECORDER) $(ANALYZE)
	cd notebooks && $(abspath $(TESTED))/bin/python run *.ipynb
