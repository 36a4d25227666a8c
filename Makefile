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
WHEELS := $(TARGET)/wheels
JUPYTER := $(TARGET)/python/jupyter

# The etcd of tests and images. Once built, it comes before any other on PATH.
CURRENT_ETCD := 3.7.5
USER_PATH := $(PATH)
export PATH := $(abspath $(TARGET))/etcd/$(CURRENT_ETCD):$(PATH)

# Profile of wheels. dev builds in half the time of release, which pip uses.
PROFILE ?= dev

# Huge pages, and keeping freed ones, spare rustc page faults.
export MALLOC_CONF = thp:always,metadata_thp:always,dirty_decay_ms:-1,narenas:1

include tests/tests.mk .ci/needs.mk packaging/dist.mk tests/benches/benches.mk docs/docs.mk

.DEFAULT_GOAL := help
.PHONY: $(shell grep -ohE '^[a-z-]+:' $(MAKEFILE_LIST) | tr -d :)

help: ## List these targets (ALL=1: also benchmarks, packages and the parts of the tests)
	@grep -hE '^[a-z-]+:.*##' $(if $(ALL),$(MAKEFILE_LIST),Makefile) | sed -E 's/:.*## /\t/' | expand -t 20

# Shows a command's messages only if it fails. The sweep has printed the warnings, and the plot and the report have them too.
without_warnings = { messages=$$($(1) 2>&1 >&3) || { echo "$$messages" >&2; false; }; } 3>&1

# The analyzer is built after the recording, so that the first result comes sooner and no compiler disturbs it.
# Without sync, the kernel writes the build's files during the first runs, which can stall etcd's disk.
demo: needs-demo ## Record a follower with a delay and, where possible, with packet loss, and plot it
	cargo build --workspace --bin recorder
	@sync --file-system $(RECORDER)
	$(RECORDER) sweep --preset quick --cluster sandbox --force --dir "$(RESULTS)" >/dev/null
	@printf '\nBuilding analyze for the plot and the report; the first time takes about as long as for the recorder.\n'
	@cargo build --quiet --workspace --bins
	@echo 'To use both programs: export PATH="$(abspath $(PROGRAMS)):$$PATH"'
	@printf 'Plot:   ' && $(call without_warnings,$(ANALYZE) plot --sweep latest --dir "$(RESULTS)")
	@printf 'Report: ' && $(call without_warnings,$(ANALYZE) report --sweep latest --dir "$(RESULTS)")

install: needs-install ## Build optimised programs, and put them into ~/.local/bin (PREFIX=/usr/local: into its bin)
	cargo build --release --workspace --bins
	install --strip --target-directory "$(BIN)" $(TARGET)/release/recorder $(TARGET)/release/analyze
	@[ "$$(command -v analyze)" -ef "$(BIN)/analyze" ] || echo 'To use them: export PATH="$(BIN):$$PATH"'

container: ## Open a shell in the development container, in which a Mac can record
	@.devcontainer/shell

notebook: needs-linux needs-python ## Open the quick start in Jupyter, with the demo's build (JUPYTER_FLAGS=--no-browser: only print its address)
	python3 -m venv $(JUPYTER)
	$(JUPYTER)/bin/pip install --quiet --disable-pip-version-check --config-settings profile=$(PROFILE) '.[notebooks]'
	source $(JUPYTER)/bin/activate && jupyter lab --ServerApp.root_dir=. $(if $(filter 0,$(shell id -u)),--allow-root) \
		$(JUPYTER_FLAGS) notebooks/1_quick_start.ipynb

test: needs-test ## Run `cargo test`, and short recordings on real etcd (TEST=name: any tests whose names contain it)
ifdef TEST
	cargo build --workspace --bins --example shaper
	$(WITH_ETCD) .ci/test '$(TEST)'
else
	@mkdir -p $(TARGET)
	@set -o pipefail; $(MAKE) --no-print-directory test-without-etcd test-short 2>&1 | tee $(TEST_LOG)
	@.ci/skipped $(TEST_LOG)
endif

test-integration: test-live test-alone ## Run the other tests of CI: test-live, test-alone, test-python and the short test-netem
	$(MAKE) test-python
	$(MAKE) test-netem GRID=short

# Begins with netem, since CI runs only a few of its cases.
test-all: export LAGGARD_LONG_SERIES = 1
test-all: export REPORT_DIR = $(abspath $(TARGET))/reports
test-all: needs-all build-tests images ## Run all tests but test-arm, also the variants with other faults, backends and versions of etcd
	rm -rf $(REPORT_DIR) && mkdir $(REPORT_DIR)
	$(MAKE) test-netem
	$(CARGO_TEST) --tests -- --quiet --include-ignored --skip ::timed::
	$(CARGO_TEST) --test slow_disk
	$(NEXTEST) $(LIVE_TARGETS) --run-ignored all --filterset 'not (test(::netem::) | test(::arm::))'
	$(NEXTEST) --lib --run-ignored only --filterset 'test(::timed::)'
	$(MAKE) test-python test-dist
	.ci/rerun finish

test-python: needs-demo python-env ## Test `import laggard`: types, pytest, notebooks
	cargo build --workspace --bins --example generate-runs
ifdef TEST
	$(TESTED)/bin/python -m pytest -q pybindings/tests -k '$(TEST)'
else
	$(MAKE) --jobs 2 --output-sync pytest-live pytest-module
endif

lint: needs-python $(LINTERS)/made ## Check formatting and lints of Rust, Python and shell scripts
	cargo fmt --all --check
	cargo clippy --workspace --all-targets -- --deny warnings
	cargo clippy --workspace --test '*' -- --deny warnings
	@.ci/need shellcheck=shellcheck
	.ci/lint-scripts $(LINTERS)/bin

build: needs-linux ## Build the two programs
	cargo build --workspace --bins
