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
        # ARM is untested.
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # Programs built on Debian 12 run with glibc 2.34, whatever the runner has. The tests' sandbox needs the privileges.
    container:
      image: rust:1-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - run: make dist
      - run: make test-dist PROFILE=release
      - uses: actions/upload-artifact@v5
        with:
          name: ${{ matrix.runner }}
          path: target/dist/*
          if-no-files-found: error

  release:
    needs: build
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
