name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container:
      image: swift:6.3-bookworm
      options: --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: scripts/test

  system:
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3-bookworm
      # The system tests make network namespaces and TAP devices, and use IPv6.
      options: --init --privileged --shm-size 2g --sysctl net.ipv6.conf.all.disable_ipv6=0
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
        with:
          # The public API is compared with that of the newest release.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - run: scripts/setup
      - run: scripts/test format lint
      - run: scripts/test --system
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs
          path: .build/test-logs
          include-hidden-files: true
