# Installs what the targets of the Makefile need, with the scripts next to this file.

# program=package pairs for .ci/need.
BUILD_NEEDS := cc=gcc protoc=protobuf-compiler proto:google/protobuf/descriptor.proto=libprotobuf-dev
RUN_NEEDS := ip=iproute2 tc=iproute2 iptables-restore=iptables
TEST_NEEDS := git=git jq=jq script=bsdutils setpriv=util-linux unshare=util-linux openssl=openssl zstd=zstd \
	rsvg-convert=librsvg2-bin xz=xz-utils pgrep=procps python3=python3 python:pandas=python3-pandas etcdctl=etcd-client
INTEGRATION_NEEDS := /usr/bin/etcd=etcd-server dot=graphviz chromium=chromium \
	slurmctld=slurmctld slurmd=slurmd munged=munge sbatch=slurm-client sshd=openssh-server rsync=rsync \
	patroni=patroni /usr/lib/python3/dist-packages/etcd/__init__.py=python3-etcd /usr/share/doc/postgresql=postgresql \
	prometheus=prometheus curl=curl \
	/usr/share/texlive/texmf-dist/tex/latex/booktabs/booktabs.sty=texlive-latex-recommended
PYTHON_NEEDS := python3=python3 python:ensurepip=python3-venv
VM_TOOLS := mkfs.ext4=e2fsprogs depmod=kmod cpio=cpio setpriv=util-linux flock=util-linux
QEMU_x86_64 := qemu-system-x86_64=qemu-system-x86
QEMU_aarch64 := qemu-system-aarch64=qemu-system-arm
VM_NEEDS = $(QEMU_$(shell uname -m)) $(VM_TOOLS)
ARM_NEEDS := $(QEMU_aarch64) $(VM_TOOLS) aarch64-linux-gnu-gcc=gcc-aarch64-linux-gnu \
	/usr/aarch64-linux-gnu/include/stdio.h=libc6-dev-arm64-cross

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
	@.ci/need $(RUN_NEEDS) 2>/dev/null || echo 'Continuing without the packages that could not be installed.'
	@PATH="$(USER_PATH)" .ci/need-etcd $(CURRENT_ETCD) >/dev/null

needs-images: needs-etcd
	@.ci/need docker=docker.io $(RUN_NEEDS)

needs-python: needs-rust
	@.ci/need $(BUILD_NEEDS) $(PYTHON_NEEDS)
	@python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))' || { \
		echo "error: Laggard needs Python 3.15 or later, but PATH has $$(python3 --version)"; \
		echo 'hint: install it, then run: python3.15 -m venv .venv && . .venv/bin/activate'; exit 1; } >&2

needs-etcd: needs-build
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
