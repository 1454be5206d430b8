name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      rest:
        description: Also run the rest, as each night
        type: boolean

permissions:
  contents: read

# A push must not cancel the night's run.
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # .ci/run installs Debian's packages. Tests make network namespaces, mounts and loop devices, and need /tmp on a real disk.
    container:
      image: node:26-bookworm
      options: --privileged --init
      volumes:
        - /dev:/dev
        - /tmp:/tmp
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Let root clone the checkout
        run: git config --system --add safe.directory '*'
      - name: Limit address randomization to what the sanitizers support
        run: echo 28 > /proc/sys/vm/mmap_rnd_bits
      - run: bash .ci/run

  rest:
    if: github.event_name == 'schedule' || inputs.rest
    strategy:
      fail-fast: false
      matrix:
        part: [test, long, timed, clusters, chaos, compute, slow]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: node:26-bookworm
      options: --privileged --init
      volumes:
        - /dev:/dev
        - /tmp:/tmp
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Let root clone the checkout
        run: git config --system --add safe.directory '*'
      - name: Limit address randomization to what the sanitizers support
        run: echo 28 > /proc/sys/vm/mmap_rnd_bits
      - run: bash .ci/run rest ${{ matrix.part }}
