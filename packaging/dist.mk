# Builds and tests the files that people download.

MATURIN := $(TARGET)/python/maturin
NEWEST_WHEEL = $$(ls -t $(WHEELS)/laggard-*.whl | head -1)
# Folder of the distributed files. Files built with the dev profile are only for tests.
DIST = $(TARGET)/dist$(if $(filter-out release distribution,$(PROFILE)),-$(PROFILE))

wheel: needs-python ## Build the wheel of `import laggard` into target/wheels (PROFILE=release: for recordings of millions of rows)
	@[ -x $(MATURIN)/bin/maturin ] || { python3 -m venv $(MATURIN) && $(MATURIN)/bin/pip install --quiet --disable-pip-version-check 'maturin>=1.17,<2'; }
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
