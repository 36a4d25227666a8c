# Builds what people download when a version is tagged (v0.1.0), tries it, and attaches it to the tag's release.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        # The jobs for ARM have never run.
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # Programs built on Debian 12 run with glibc 2.34, whatever the runner has. The tests' sandbox needs the privileges.
    container:
      image: python:3.15-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - uses: dtolnay/rust-toolchain@stable
      - run: make dist
      - run: make test-dist PROFILE=distribution
      - uses: actions/upload-artifact@v5
        with:
          name: ${{ matrix.runner }}
          path: target/dist/*
          if-no-files-found: error

  # On real hardware, where `make test-arm` only emulates it.
  test-arm:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install stable --profile minimal
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make test

  # The container of `build` has no Docker engine, so the wheel is tried with Compose on the runner itself.
  compose:
    needs: build
    runs-on: ubuntu-24.04
    env:
      LAGGARD_REQUIRE_ALL: "1"
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v5
        with:
          name: ubuntu-24.04
          path: target/dist
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: .ci/need etcd=etcd-server etcdctl=etcd-client ip=iproute2 iptables-restore=iptables
      - run: tests/support/dist-compose target/dist

  # Without the recorder, which needs Linux.
  build-analyze:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: windows-2025, platform: x86_64-windows, program: analyze.exe }
          - { runner: macos-15, platform: aarch64-macos, program: analyze }
    runs-on: ${{ matrix.runner }}
    defaults:
      run:
        shell: bash
    env:
      PLATFORM: ${{ matrix.platform }}
      PROGRAM: ${{ matrix.program }}
      PYTHONUTF8: "1"
    steps:
      - run: git config --global core.autocrlf false && git config --global core.longpaths true
      - uses: actions/checkout@v5
      - run: rustup toolchain install stable --profile minimal
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: python -m pip install 'maturin>=1.17,<2' wheel
      - run: cargo build --locked --profile distribution --package analyze --package pybindings --bins
      - run: maturin build --locked --profile distribution --manifest-path pybindings/Cargo.toml --out target/wheels
      - run: packaging/pack-analyze "target/distribution/$PROGRAM" target/wheels/*.whl "$PLATFORM" target/dist
      - name: Try the wheel
        run: |
          python -m pip install target/dist/*.whl
          analyze plot --dir docs/pictures/start.tar.zst --output target/plot.png
          python -c "import laggard; laggard.open('docs/pictures/start.tar.zst').plot().save('target/plot.pdf')"
      - uses: actions/upload-artifact@v5
        with:
          name: ${{ matrix.runner }}
          path: target/dist/*
          if-no-files-found: error

  release:
    needs: [build, test-arm, compose, build-analyze]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      TAG: ${{ github.ref_name }}
    steps:
      - uses: actions/download-artifact@v5
        with:
          merge-multiple: true
      # No file has the tag's version if Cargo.toml has another.
      - run: gh release create "$TAG" --verify-tag --generate-notes laggard-"${TAG#v}"-* laggard_"${TAG#v}"_*
