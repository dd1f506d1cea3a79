name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3-bookworm
      # The system tests make network namespaces and TAP devices, and use IPv6.
      options: --init --privileged --shm-size 2g --sysctl net.ipv6.conf.all.disable_ipv6=0
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests compare with earlier releases.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2 curl
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: gate-logs
          path: .build/test-logs
          include-hidden-files: true

  # For a tag, the release workflow tests arm64 itself, so that a failure does not hold back amd64.
  arm64:
    if: github.ref_type != 'tag'
    runs-on: ubuntu-24.04-arm
    container:
      image: swift:6.3-bookworm
      options: --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: scripts/test
