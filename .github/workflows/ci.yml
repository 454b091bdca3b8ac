name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  check:
    name: ${{ matrix.names }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        # The tier `full` uses the installation that `package` makes.
        names: [code, quick, rust, proofs, internet, containers, interop, page, package full]
    # The steps install Debian's packages as root, mount small disks, and make network namespaces and containers.
    container:
      image: node:26-bookworm
      options: --privileged --init
      volumes:
        - /var/lib/docker
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests run released commits.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - if: matrix.names == 'rust'
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.names == 'containers'
        name: Hide the engine of the runner, so that the tests start their own
        run: umount /var/run/docker.sock && rm /var/run/docker.sock
      # A step that is named fails if it cannot run, so a green job has run its tests.
      - run: .ci/run ${{ matrix.names }}

  tour:
    name: tour on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - run: npm install --no-audit --no-fund
      - run: .ci/tour
