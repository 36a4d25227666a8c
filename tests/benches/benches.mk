# The benchmarks. docs/results/accuracy.md has their results.

BENCH_PYTHON := $(TARGET)/bench-python

bench-recording: ## Bytes and CPU time a recorded row, and memory, from 1 M to 60 M rows
	cargo run --release --package run-folder --example recording-cost -- --rows 1000000,8000000,60000000

bench-sampling: needs-etcd needs-demo ## How much sampling slows the requests of a healthy cluster (6 minutes; PROFILE=release: as it is installed; INTERVAL=2s)
	cargo build --profile $(PROFILE) --workspace --bins
	tests/benches/sampling --programs $(TARGET)/$(PROFILE:dev=debug) $(if $(INTERVAL),--interval $(INTERVAL))

bench-interference: needs-integration build ## Count missed neighbours and false alarms in 60 runs (15 minutes on an idle machine, resumable)
	PATH="$$(.ci/kubernetes):$$PATH" tests/benches/interference --programs $(PROGRAMS) --dir $(TARGET)/interference

bench-sweep: needs-demo ## What goes by between the runs of a sweep (its last lines say)
	cargo build --release --workspace --bins
	@set -e; runs=$$(mktemp -d); trap 'rm -rf "$$runs"' EXIT; \
	$(or $(CARGO_TARGET_DIR),target)/release/recorder sweep tests/fixtures/short-runs.toml --dir "$$runs"

bench-diagnose: SEED = 4
bench-diagnose: needs-etcd needs-demo build ## Record 60 incidents with known causes and count the right diagnoses (55 minutes, resumable; SEED=5: other incidents)
	@.ci/need /usr/bin/etcd=etcd-server
	tests/benches/diagnose --programs $(PROGRAMS) --dir $(TARGET)/incidents --seed $(SEED) --etcd /usr/bin/etcd "$$(command -v etcd)"

bench-headlines: needs-etcd needs-demo build ## Record 12 experiments with known answers, and print these next to the headlines (4 minutes, resumable)
	@.ci/need jq=jq
	tests/benches/headlines $(RECORDER) $(ANALYZE) $(TARGET)/headlines

bench-verdicts: SEED = 1
bench-verdicts: needs-etcd needs-demo build $(TESTED)/made ## Record 30 random runs and check their verdicts against their rows (10 minutes, resumable; SEED=2: other runs)
	@.ci/need /usr/bin/etcd=etcd-server
	tests/benches/verdicts --recorder $(RECORDER) --dir $(TARGET)/verdicts/$(SEED) --seed $(SEED) --etcd /usr/bin/etcd "$$(command -v etcd)"
	$(TESTED)/bin/python tests/support/check_verdicts.py $(ANALYZE) $(TARGET)/verdicts/$(SEED)

bench-logs: ## Time and memory of analyze diagnose on 1 GB of logs, next to jq (PROFILE=release: as it is installed)
	@.ci/need jq=jq /usr/bin/time=time
	cargo build --profile $(PROFILE) --workspace --bin analyze
	tests/benches/logs $(TARGET)/$(PROFILE:dev=debug)/analyze

bench-pacing: needs-demo ## How exactly the open loop starts operations against a stub, beside a bare thread
	cargo build --release --workspace --example pacing
	$(TARGET)/release/examples/pacing

bench-shaper: needs-demo ## How exactly the queue shaper delays and drops, measured from outside (5 minutes; PARTS='--only delay': a part of it)
	@cargo run --quiet --release --package recorder --example shaper -- $(PARTS)

bench-client: needs-etcd needs-demo ## CPU time of a put, and puts a second, beside etcd's own load generator (13 minutes)
	cargo build --release --workspace --bins --example bare-client
	tests/benches/client --recorder $(TARGET)/release/recorder --bare $(TARGET)/release/examples/bare-client \
		--benchmark "$$(tests/support/etcd/build 3.7.3 benchmark)" --output $(TARGET)/client.csv

bench-calibration: needs-etcd needs-demo $(TESTED)/made ## Compare the recorder with etcd's Go client, and the queue shaper with netem (at most 90 minutes, resumable; PARTS='--only clients')
	@.ci/need $(VM_NEEDS)
	cargo build --release --workspace --bin recorder
	$(TESTED)/bin/python tests/benches/calibration --recorder $(TARGET)/release/recorder --dir $(TARGET)/calibration \
		--go-client "$$(tests/support/example-app)/calibration-client" $(PARTS)

bench-backlog: PROFILE = release
bench-backlog: needs-etcd needs-demo ## Whether a paused member delays the requests to the others, and the recorder's memory (2 minutes)
	cargo build --profile $(PROFILE) --workspace --bins
	tests/benches/backlog --programs $(TARGET)/$(PROFILE:dev=debug)

bench-relay: PROFILE = release
bench-relay: needs-etcd needs-demo ## Compare delays through the relay with the full sandbox (15 minutes, resumable)
	cargo build --profile $(PROFILE) --workspace --bins
	tests/benches/relay --programs $(TARGET)/$(PROFILE:dev=debug) --dir $(TARGET)/relay

bench-fsync: ## What the supervisor of slow disks costs a call, and how exactly it holds (PLACE=folder: on that disk)
	cargo run --release --package recorder --example fsync-cost -- $(PLACE)

bench-analyze: PROFILE = release
bench-analyze: needs-bench-analyze ## Time and memory of analyze beside DuckDB, polars and pandas on made-up runs (PARTS='--only sweep': a part of it)
	cargo build --profile $(PROFILE) --workspace --bin analyze --example generate-runs
	$(BENCH_PYTHON)/bin/python tests/benches/compare --programs $(TARGET)/$(PROFILE) $(PARTS)

bench-scale: ## Time and memory of every analysis on four shapes of data (PARTS='--against PROGRAM': as ratios; more: PARTS=--help)
	cargo build --release --workspace --bins --example generate-runs
	tests/benches/analyses --programs $(TARGET)/release $(PARTS)

needs-bench-analyze:
	@python3 -m venv $(BENCH_PYTHON) && $(BENCH_PYTHON)/bin/pip install --quiet --disable-pip-version-check --requirement tests/benches/requirements.txt

bench-python: needs-bench-analyze ## Time and memory of `import laggard` beside pyarrow and analyze (PARTS='--only frames': a part of it)
	cargo build --release --workspace --bins --example generate-runs
	$(MAKE) wheel PROFILE=release WHEELS=$(WHEELS)/release
	$(BENCH_PYTHON)/bin/pip install --quiet --disable-pip-version-check --force-reinstall --no-deps $$(ls -t $(WHEELS)/release/*.whl | head -1)
	$(BENCH_PYTHON)/bin/python tests/benches/bindings --programs $(TARGET)/release $(PARTS)
