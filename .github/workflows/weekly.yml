# Runs every test, including those that take too long for each change.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The tests need root, Debian's packages (its kernel too), and a Docker engine that sees their files.
    container:
      image: python:3.15-bookworm
      options: --privileged --init --cgroupns host
      volumes:
        # Docker's overlays cannot be stacked on the container's.
        - /var/lib/docker
    env:
      LAGGARD_REQUIRE_ALL: "1"
      # The runner mounts its own engine at the standard path.
      DOCKER_HOST: unix:///var/lib/docker/laggard.sock
    steps:
      - uses: actions/checkout@v7
      - uses: dtolnay/rust-toolchain@stable
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/engine
      - run: make check-packages test-all
