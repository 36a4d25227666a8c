# The parts of the test targets in the Makefile, and the tests that they omit.

TESTED := $(TARGET)/python/tested
LINTERS := $(TARGET)/python/linters
ARM := aarch64-unknown-linux-gnu

# The tests of tests/live that `make test` runs. They are short, need no daemon, and work with every supported etcd.
SHORT_TESTS := runs::bad_input:: runs::crashes:: runs::debug_log:: runs::early_checks:: runs::full_output:: \
	clusters::access:: clusters::persistent_cluster:: clusters::persistent_programs:: faults::fault_evidence:: \
	clusters::loopback:: clusters::other_users:: analyze::recorded_runs:: analyze::repairs:: repo:: schedule::
CARGO_TEST = cargo test --workspace --no-fail-fast $(CARGO_TEST_FLAGS)
# The etcd that `make demo` uses.
WITH_ETCD = PATH="$$(.ci/need-etcd $(CURRENT_ETCD))"
TEST_LOG := $(TARGET)/test.log
# Where REPORT_DIR is set, a failed live test is noted for `.ci/rerun finish`.
defer = $(if $(REPORT_DIR),.ci/rerun defer $(1))

# Concurrent tests disturb each other, and sweeps must not repeat their runs for that.
test test-%: export LAGGARD_KEEP_DISTURBED = 1

build-tests:
	cargo build --workspace --bins --example shaper --example generate-runs --test '*'
	cargo build --workspace --tests

images: needs-images build ## Build the Docker images laggard/etcd and laggard/tools
	compose/images/build all --recorder $(RECORDER)

test-without-etcd:
	$(CARGO_TEST) --tests -- --quiet

# These tests mostly wait for a cluster, so their number does not depend on the CPUs.
test-short:
	$(WITH_ETCD) $(call defer,libtest) $(CARGO_TEST) --test live -- --test-threads 4 $(SHORT_TESTS)
	$(WITH_ETCD) $(CARGO_TEST) --test slow_disk

AS_USER := --config 'target.\"cfg(unix)\".runner = [\"unshare\", \"--mount\", \"$(CURDIR)/.ci/as-user\"]'

test-as-user: needs-test ## As root: run `make test` as an ordinary user with Debian's etcd, and then as root the tests that this skipped
	@.ci/need /usr/bin/etcd=etcd-server /usr/bin/etcdctl=etcd-client
	$(MAKE) test CARGO_TEST_FLAGS="$(AS_USER)"
	$(call defer,libtest) $(CARGO_TEST) --test live -- --quiet --exact none $$(.ci/skipped --names $(TEST_LOG))
	$(CARGO_TEST) --tests -- --quiet --exact none $$(.ci/skipped --names $(TEST_LOG))

NEXTEST = LAGGARD_IMAGES_BUILT=1 $(call defer,nextest) .ci/nextest
LIVE_TARGETS := --test live --test docker_engine
ALONE := test(::alone::) | test(::last::)

test-live: needs-integration build-tests images ## Run the live tests that `make test` omits and that may run concurrently: long recordings, Docker, SSH, Slurm, Chromium
	$(NEXTEST) $(LIVE_TARGETS) --filterset 'not ($(ALONE))' -- $(addprefix --skip ,$(SHORT_TESTS))

test-alone: needs-integration build-tests images ## Run the tests with upper bounds on small times, one at a time
	$(NEXTEST) $(LIVE_TARGETS) --filterset '$(ALONE)'
	$(NEXTEST) --lib --run-ignored only --filterset 'test(::timed::)'

# Created again only when its requirements change. Without byte code, since most of it is never imported.
$(TESTED)/made: pybindings/tests/requirements.txt
	rm -rf $(TESTED)
	python3 -m venv $(TESTED)
	$(TESTED)/bin/pip install --quiet --no-compile --disable-pip-version-check --requirement $<
	touch $@

python-env: needs-python $(TESTED)/made ## Make an environment with the module, the programs and all that their tests need
	$(TESTED)/bin/pip install --quiet --disable-pip-version-check --force-reinstall --no-deps --config-settings profile=$(PROFILE) .

# Many container images turn the cache of byte code off, and then every subprocess compiles pandas again.
test-python pytest-live pytest-module: export PYTHONDONTWRITEBYTECODE =

pytest-live:
	$(call defer,pytest) $(TESTED)/bin/python -m pytest -q --timeout 900 -m live pybindings/tests

# At the lowest priority, so that it does not disturb live tests, which mostly wait.
pytest-module:
	cd pybindings && nice -n 19 $(abspath $(TESTED))/bin/python -m mypy --package laggard
	cd pybindings && nice -n 19 $(abspath $(TESTED))/bin/python -m mypy.stubtest laggard._core --concise
	nice -n 19 $(TESTED)/bin/python -m pytest -q --timeout 1200 --numprocesses 2 --dist loadfile -m 'not live' pybindings/tests \
		$(if $(REPORT_DIR),--junit-xml $(REPORT_DIR)/module.xml)

# Not through nextest, because these tests share one virtual machine, which has its own timeout.
# .ci/rerun reads the message of a failure from the captured output.
test-netem: needs-integration build ## Prove kernel netem in a virtual machine, beside the queue shaper (GRID=short: the least; GRID=full: every combination)
	GRID=$(GRID) $(call defer,libtest) $(CARGO_TEST) --test live -- netem:: --ignored $(if $(REPORT_DIR),,--nocapture) $(if $(filter short,$(GRID)),--skip timelines)

test-arm: export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER = aarch64-linux-gnu-gcc
test-arm: needs-build ## Cross-build the recorder, confirm its faults in an emulated ARM machine, and analyze the runs
	@.ci/need $(ARM_NEEDS)
	@[ -d "$$(rustc --print target-libdir --target $(ARM))" ] || rustup target add $(ARM)
	cargo build --workspace --bin recorder --target $(ARM)
	cargo build --workspace --bin analyze
	etcd=$$(GOARCH=arm64 tests/support/etcd/build $(CURRENT_ETCD) etcd) && \
		LAGGARD_ARM_ETCD=$$etcd LAGGARD_ARM_RECORDER=$(abspath $(TARGET))/$(ARM)/debug/recorder \
		$(CARGO_TEST) --test live -- integration::arm:: --ignored

$(LINTERS)/made:
	python3 -m venv $(LINTERS)
	$(LINTERS)/bin/pip install --quiet --no-compile --disable-pip-version-check 'ruff>=0.17' 'mypy>=2.5'
	touch $@

# It checks all dependencies twice more, so CI only compares the packages' features (tests/repo/edges.rs).
check-packages: ## Check that each program compiles alone, as `cargo install` builds it
	cargo check --locked --package recorder
	cargo check --locked --package analyze

lint-workflows: ## Lint the workflows of GitHub Actions (needs Go)
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
