# Builds, tests and measures Laggard; `make help` lists the targets.
#
# Targets use cargo's dev profile (see Cargo.toml), except `make install`, `make dist` and the benchmarks.

SHELL := /bin/bash
RESULTS ?= etcd_bench_results
PREFIX ?= $(HOME)/.local
BIN = $(patsubst ~/%,$(HOME)/%,$(PREFIX))/bin
PROGRAMS := $(or $(CARGO_TARGET_DIR),target)/debug
RECORDER := $(PROGRAMS)/recorder
ANALYZE := $(PROGRAMS)/analyze

TARGET := $(or $(CARGO_TARGET_DIR),target)
BENCH_PYTHON := $(TARGET)/bench-python
WHEELS := $(TARGET)/wheels
# Environments for building wheels, for testing the newest wheel, and for testing it with the oldest libraries.
MATURIN := $(TARGET)/python/maturin
TESTED := $(TARGET)/python/tested
OLDER := $(TARGET)/python/older
OLDER_TESTS := dataframes frames matplotlib recorded tables
JUPYTER := $(TARGET)/python/jupyter
LINTERS := $(TARGET)/python/linters

# The etcd of tests and images. Once built, it comes before any other on PATH.
CURRENT_ETCD := 3.7.5
USER_PATH := $(PATH)
export PATH := $(abspath $(TARGET))/etcd/$(CURRENT_ETCD):$(PATH)

# program=package pairs for .ci/need.
BUILD_NEEDS := cc=gcc protoc=protobuf-compiler proto:google/protobuf/descriptor.proto=libprotobuf-dev
RUN_NEEDS := ip=iproute2 tc=iproute2 iptables-restore=iptables
TEST_NEEDS := git=git jq=jq script=bsdutils setpriv=util-linux unshare=util-linux openssl=openssl zstd=zstd \
	rsvg-convert=librsvg2-bin xz=xz-utils pgrep=procps python3=python3 python:pandas=python3-pandas etcdctl=etcd-client
INTEGRATION_NEEDS := /usr/bin/etcd=etcd-server dot=graphviz node=nodejs npm=npm chromium=chromium \
	slurmctld=slurmctld slurmd=slurmd munged=munge sbatch=slurm-client sshd=openssh-server rsync=rsync \
	patroni=patroni /usr/lib/python3/dist-packages/etcd/__init__.py=python3-etcd /usr/share/doc/postgresql=postgresql \
	prometheus=prometheus curl=curl
PYTHON_NEEDS := python3=python3 python:ensurepip=python3-venv
VM_TOOLS := mkfs.ext4=e2fsprogs depmod=kmod cpio=cpio setpriv=util-linux flock=util-linux
QEMU_x86_64 := qemu-system-x86_64=qemu-system-x86
QEMU_aarch64 := qemu-system-aarch64=qemu-system-arm
VM_NEEDS = $(QEMU_$(shell uname -m)) $(VM_TOOLS)
ARM_NEEDS := $(QEMU_aarch64) $(VM_TOOLS) aarch64-linux-gnu-gcc=gcc-aarch64-linux-gnu \
	/usr/aarch64-linux-gnu/include/stdio.h=libc6-dev-arm64-cross
ARM := aarch64-unknown-linux-gnu

# Ubuntu 22.04's pip has no --config-settings.
PIP := pip>=23.1

# Profile of wheels. dev builds in half the time of release, which pip uses.
PROFILE ?= dev
NEWEST_WHEEL = $$(ls -t $(WHEELS)/laggard-*.whl | head -1)
# Folder of the distributed files. Files built with the dev profile are only for tests.
DIST = $(TARGET)/dist$(if $(filter-out release distribution,$(PROFILE)),-$(PROFILE))

# Huge pages, and keeping freed ones, spare rustc page faults.
export MALLOC_CONF = thp:always,metadata_thp:always,dirty_decay_ms:-1,narenas:1

.PHONY: $(shell grep -oE '^[a-z-]+:' Makefile | tr -d :)

help: ## List targets
	@grep -E '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 20

# The analyzer is built after the recording, so that the first result comes sooner and no compiler disturbs it.
# Without sync, the kernel writes the build's files during the first runs, which can stall etcd's disk.
demo: needs-demo ## Record a follower with a delay and, where possible, with packet loss, and plot it
	cargo build --workspace --bin recorder
	@sync --file-system $(RECORDER)
	$(RECORDER) sweep --preset quick --cluster sandbox --force --dir "$(RESULTS)"
	@printf '\nBuilding analyze for the plot and the report; the first time takes about as long as for the recorder.\n'
	@cargo build --quiet --workspace --bins
	@printf 'Plot:   ' && $(ANALYZE) plot --sweep latest --dir "$(RESULTS)"
	@printf 'Report: ' && $(ANALYZE) report --sweep latest --dir "$(RESULTS)"
	@echo 'To use both programs: export PATH="$(abspath $(PROGRAMS)):$$PATH"'

install: needs-install ## Build optimised programs, and put them into ~/.local/bin (PREFIX=/usr/local: into its bin)
	cargo build --release --workspace --bins
	install --strip --target-directory "$(BIN)" $(TARGET)/release/recorder $(TARGET)/release/analyze
	@[ "$$(command -v analyze)" -ef "$(BIN)/analyze" ] || echo 'To use them: export PATH="$(BIN):$$PATH"'

container: ## Open a shell in the development container, in which a Mac can record
	@.devcontainer/shell

notebook: needs-linux needs-python ## Open the quick start in Jupyter, with the demo's build (JUPYTER_FLAGS=--no-browser: only print its address)
	python3 -m venv $(JUPYTER)
	$(JUPYTER)/bin/pip install --quiet --disable-pip-version-check '$(PIP)'
	$(JUPYTER)/bin/pip install --quiet --disable-pip-version-check --config-settings profile=$(PROFILE) '.[notebooks]'
	source $(JUPYTER)/bin/activate && jupyter lab --ServerApp.root_dir=. $(if $(filter 0,$(shell id -u)),--allow-root) \
		$(JUPYTER_FLAGS) notebooks/1_quick_start.ipynb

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

test: needs-test ## Run `cargo test`, and short recordings on real etcd (TEST=name: any tests whose names contain it)
ifdef TEST
	cargo build --workspace --bins --example shaper
	$(WITH_ETCD) .ci/test '$(TEST)'
else
	@mkdir -p $(TARGET)
	@set -o pipefail; $(MAKE) --no-print-directory test-without-etcd test-short 2>&1 | tee $(TEST_LOG)
	@.ci/skipped $(TEST_LOG)
endif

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

test-integration: test-live test-alone ## Run the other tests of CI: test-live, test-alone, test-python and the short test-netem
	$(MAKE) test-python
	$(MAKE) test-netem GRID=short

NEXTEST = LAGGARD_IMAGES_BUILT=1 $(call defer,nextest) .ci/nextest
LIVE_TARGETS := --test live --test docker_engine
ALONE := test(::alone::) | test(::last::)

test-live: needs-integration build-tests images ## Run the live tests that `make test` omits and that may run concurrently: long recordings, Docker, SSH, Slurm, Chromium
	$(NEXTEST) $(LIVE_TARGETS) --filterset 'not ($(ALONE))' -- $(addprefix --skip ,$(SHORT_TESTS))

test-alone: needs-integration build-tests images ## Run the tests with upper bounds on small times, one at a time
	$(NEXTEST) $(LIVE_TARGETS) --filterset '$(ALONE)'
	$(NEXTEST) --lib --run-ignored only --filterset 'test(::timed::)'

# Begins with netem, since CI runs only a few of its cases.
test-all: export REPORT_DIR = $(abspath $(TARGET))/reports
test-all: needs-all build-tests images ## Run all tests but test-arm, also the variants with other faults, backends and versions of etcd
	rm -rf $(REPORT_DIR) && mkdir $(REPORT_DIR)
	$(MAKE) test-netem
	$(CARGO_TEST) --tests -- --quiet --include-ignored --skip ::timed::
	$(CARGO_TEST) --test slow_disk
	$(NEXTEST) $(LIVE_TARGETS) --run-ignored all --filterset 'not (test(::netem::) | test(::arm::))'
	$(NEXTEST) --lib --run-ignored only --filterset 'test(::timed::)'
	$(MAKE) test-python test-python-older test-dist
	.ci/rerun finish

# Created again only when its requirements change. Without byte code, since most of it is never imported.
$(TESTED)/made: pybindings/tests/requirements.txt
	rm -rf $(TESTED)
	python3 -m venv $(TESTED)
	$(TESTED)/bin/pip install --quiet --no-compile --disable-pip-version-check '$(PIP)' --requirement $<
	touch $@

python-env: needs-python $(TESTED)/made ## Make an environment with the module, the programs and all that their tests need
	$(TESTED)/bin/pip install --quiet --disable-pip-version-check --force-reinstall --no-deps --config-settings profile=$(PROFILE) .

# Many container images turn the cache of byte code off, and then every subprocess compiles pandas again.
test-python pytest-live pytest-module: export PYTHONDONTWRITEBYTECODE =
test-python: needs-demo python-env ## Test `import laggard`: types, pytest, notebooks
	cargo build --workspace --bins --example generate-runs
ifdef TEST
	$(TESTED)/bin/python -m pytest -q pybindings/tests -k '$(TEST)'
else
	$(MAKE) --jobs 2 --output-sync pytest-live pytest-module
endif

pytest-live:
	$(call defer,pytest) $(TESTED)/bin/python -m pytest -q --timeout 900 -m live pybindings/tests

# At the lowest priority, so that it does not disturb live tests, which mostly wait.
pytest-module:
	cd pybindings && nice -n 19 $(abspath $(TESTED))/bin/python -m mypy --package laggard
	cd pybindings && nice -n 19 $(abspath $(TESTED))/bin/python -m mypy.stubtest laggard._core --concise
	nice -n 19 $(TESTED)/bin/python -m pytest -q --timeout 1200 --numprocesses 2 --dist loadfile -m 'not live' pybindings/tests \
		$(if $(REPORT_DIR),--junit-xml $(REPORT_DIR)/module.xml)

# uv takes the oldest versions that have wheels for this Python: with 3.10 and 3.11, the minimums themselves.
test-python-older: wheel ## Test with the oldest libraries that the module's extras allow
	cargo build --workspace --bins --example generate-runs
	rm -rf $(OLDER)
	python3 -m venv $(OLDER)
	$(OLDER)/bin/pip install --quiet --disable-pip-version-check $(NEWEST_WHEEL) uv duckdb pytest
	grep -oE '"[a-z]+>=[0-9.]+"' pybindings/pyproject.toml | tr -d '"' | \
		$(OLDER)/bin/uv pip install --python $(OLDER) --resolution lowest-direct --only-binary :all: --requirement -
	$(OLDER)/bin/python -m pytest -q -m 'not live' $(OLDER_TESTS:%=pybindings/tests/test_%.py)

wheel: needs-python ## Build the wheel of `import laggard` into target/wheels (PROFILE=release: for recordings of millions of rows)
	@[ -x $(MATURIN)/bin/maturin ] || { python3 -m venv $(MATURIN) && $(MATURIN)/bin/pip install --quiet --disable-pip-version-check 'maturin>=1.9,<2'; }
	$(MATURIN)/bin/maturin build --manifest-path pybindings/Cargo.toml --out $(WHEELS) --profile $(PROFILE)

dist: PROFILE = distribution
dist: needs-python ## Build what people download into target/dist: a tarball, a Debian package, a wheel with module and programs
	@.ci/need dpkg-deb=dpkg
	cargo build --workspace --profile $(PROFILE) --bins --example recorder-manual --example analyze-manual
	$(MAKE) wheel PROFILE=$(PROFILE) WHEELS=$(WHEELS)/$(PROFILE)
	$(MATURIN)/bin/pip install --quiet --disable-pip-version-check wheel
	packaging/pack $(TARGET)/$(PROFILE:dev=debug) $$(ls -t $(WHEELS)/$(PROFILE)/laggard-*.whl | head -1) $(MATURIN)/bin/python $(DIST)

test-dist: needs-etcd needs-demo ## Install each of what `make dist` builds in a fresh place, record a run there and plot it (PROFILE=distribution: what people get)
	$(MAKE) dist PROFILE=$(PROFILE)
	tests/support/dist $(DIST)
	tests/support/dist-compose $(DIST)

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

lint: needs-python $(LINTERS)/made ## Check formatting and lints of Rust, Python and shell scripts
	cargo fmt --all --check
	cargo clippy --workspace --all-targets -- --deny warnings
	cargo clippy --workspace --test '*' -- --deny warnings
	@.ci/need shellcheck=shellcheck
	.ci/lint-scripts $(LINTERS)/bin

$(LINTERS)/made:
	python3 -m venv $(LINTERS)
	$(LINTERS)/bin/pip install --quiet --no-compile --disable-pip-version-check 'ruff>=0.8' 'mypy>=1.13'
	touch $@

# It checks all dependencies twice more, so CI only compares the packages' features (tests/repo/edges.rs).
check-packages: ## Check that each program compiles alone, as `cargo install` builds it
	cargo check --locked --package recorder
	cargo check --locked --package analyze

lint-workflows: ## Lint the workflows of GitHub Actions (needs Go)
	go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12

build: needs-linux ## Build the two programs
	cargo build --workspace --bins

build-tests:
	cargo build --workspace --bins --example shaper --example generate-runs --test '*'
	cargo build --workspace --tests

images: needs-images build ## Build the Docker images laggard/etcd and laggard/tools
	compose/images/build all --recorder $(RECORDER)

needs-linux:
	@[ "$$(uname -s)" = Linux ] || { \
		echo "error: recording needs Linux, but this is $$(uname -s)"; \
		echo 'hint: run `make container`, and then this command in that container; see docs/install.md#macos'; exit 1; } >&2

needs-rust:
	@.ci/need-rust

needs-build: needs-linux needs-rust
	@.ci/need $(BUILD_NEEDS)

needs-install: needs-build
	@mkdir -p "$(BIN)" 2>/dev/null && [ -w "$(BIN)" ] || { \
		echo 'error: PREFIX: cannot write to $(BIN)'; \
		echo 'hint: run: make install && sudo mkdir -p "$(BIN)" && sudo install -t "$(BIN)" ~/.local/bin/{recorder,analyze}'; exit 1; } >&2

needs-demo: needs-build
	@.ci/need $(RUN_NEEDS) 2>/dev/null || echo 'Continuing without iproute2 or iptables, which only the full sandbox needs.'
	@PATH="$(USER_PATH)" .ci/need-etcd $(CURRENT_ETCD) >/dev/null

needs-images: needs-etcd
	@.ci/need docker=docker.io $(RUN_NEEDS)

needs-python: needs-rust
	@.ci/need $(BUILD_NEEDS) $(PYTHON_NEEDS)
	@python3 -c 'import sys; sys.exit(sys.version_info < (3, 10))' || { \
		echo "error: Laggard needs Python 3.10 or later, but PATH has $$(python3 --version)"; \
		echo 'hint: install a newer one, then run: python3.12 -m venv .venv && . .venv/bin/activate'; exit 1; } >&2

needs-etcd: needs-python
	@tests/support/etcd/build $(CURRENT_ETCD) >/dev/null || { [ -z "$$LAGGARD_REQUIRE_ALL" ] && \
		echo "etcd $(CURRENT_ETCD) cannot be built, see above; the one on PATH is taken instead" >&2; }
	@.ci/need etcd=etcd-server etcdctl=etcd-client

needs-test: needs-demo
	@$(WITH_ETCD) .ci/need $(TEST_NEEDS)

needs-integration: needs-test needs-etcd
	@.ci/need $(INTEGRATION_NEEDS) $(VM_NEEDS)
	@tests/support/example-app >/dev/null || [ -z "$$LAGGARD_REQUIRE_ALL" ]
	@.ci/mermaid >/dev/null || [ -z "$$LAGGARD_REQUIRE_ALL" ]

needs-all: needs-integration
	@.ci/need parallel=parallel bindfs=bindfs
	@.ci/kubernetes >/dev/null || [ -z "$$LAGGARD_REQUIRE_ALL" ]

# What CI installs while it compiles.
needs-ci: needs-integration $(LINTERS)/made $(TESTED)/made
	@.ci/need shellcheck=shellcheck
	@tests/support/vm/build >/dev/null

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
