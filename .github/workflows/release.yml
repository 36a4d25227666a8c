# Builds what people download, tests it, and attaches it to the release of a tag such as v0.8.0. Each platform is
# published if its own jobs pass. Started by hand on a branch, it is a rehearsal: the files stay artifacts of the run.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build-linux:
    strategy:
      fail-fast: false
      matrix: &linux
        include:
          - { runner: ubuntu-24.04, platform: x86_64-linux }
          - { runner: ubuntu-24.04-arm, platform: aarch64-linux }
    runs-on: ${{ matrix.runner }}
    # Programs built on Debian 12 run with glibc 2.34, whatever the runner has. The tests' sandbox needs the privileges.
    container:
      image: python:3.15-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v7
      - uses: dtolnay/rust-toolchain@stable
      - run: make test-dist PROFILE=distribution
      - uses: actions/upload-artifact@v7
        with:
          name: untested-${{ matrix.platform }}
          path: target/dist/*
          if-no-files-found: error

  # The container of build-linux has no Docker engine, so the wheel is tried with Compose on the runner itself.
  test-linux:
    needs: build-linux
    # A platform that was not built fails at the download, and leaves the other one alone.
    if: ${{ !cancelled() }}
    strategy:
      fail-fast: false
      matrix: *linux
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: untested-${{ matrix.platform }}
          path: target/dist
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: .ci/need etcd=etcd-server etcdctl=etcd-client ip=iproute2 iptables-restore=iptables
      - run: LAGGARD_REQUIRE_ALL=1 tests/support/dist-compose target/dist
      - name: Test on real ARM hardware, which no other workflow does
        if: runner.arch == 'ARM64'
        run: |
          rustup toolchain install stable --profile minimal
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
          make test
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.platform }}
          path: target/dist/*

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
      - uses: actions/checkout@v7
      - run: rustup toolchain install stable --profile minimal
      - uses: actions/setup-python@v7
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
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.platform }}
          path: target/dist/*
          if-no-files-found: error

  publish:
    needs: [test-linux, build-analyze]
    if: ${{ !cancelled() && github.ref_type == 'tag' }}
    strategy:
      fail-fast: false
      # The first one creates the release.
      max-parallel: 1
      matrix:
        platform: [x86_64-linux, aarch64-linux, x86_64-windows, aarch64-macos]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      PLATFORM: ${{ matrix.platform }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: ${{ matrix.platform }}
          path: target/dist
      - run: packaging/publish "$GITHUB_REF_NAME" "$PLATFORM" target/dist
