# All that the gate leaves out: every night, on request, and before a release.
name: System tests

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  system:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: system, command: scripts/test --system }
          - { name: releases, command: scripts/test releases }
          - { name: fresh-seeds, command: scripts/test fresh-seeds }
          - { name: bench, command: scripts/test bench }
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3-bookworm
      # The system tests make network namespaces and TAP devices, and use IPv6.
      options: --init --privileged --shm-size 2g --sysctl net.ipv6.conf.all.disable_ipv6=0
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests compare with earlier releases.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2 curl
      - uses: mamba-org/setup-micromamba@v2
      - run: scripts/setup
      - run: ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.name }}-logs
          path: .build/test-logs
          include-hidden-files: true
