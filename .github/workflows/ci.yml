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
    strategy:
      fail-fast: false
      matrix:
        parts: [lint test deno, long, timed clusters chaos, compute]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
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
          fetch-depth: 2
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Let root clone the checkout
        run: git config --system --add safe.directory '*'
      - name: Limit address randomization to what the sanitizers support
        run: echo 28 > /proc/sys/vm/mmap_rnd_bits
      - run: bash .ci/run gate ${{ matrix.parts }}

  # Each night, all parts. For a pull request, only those whose files it has changed.
  rest:
    if: github.event_name == 'schedule' || github.event_name == 'pull_request' || inputs.rest
    strategy:
      fail-fast: false
      matrix:
        parts: [test, long, timed, clusters, chaos, deno native, compute, slow]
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
          fetch-depth: 2
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Let root clone the checkout
        run: git config --system --add safe.directory '*'
      - name: Limit address randomization to what the sanitizers support
        run: echo 28 > /proc/sys/vm/mmap_rnd_bits
      - run: bash .ci/run rest ${{ matrix.parts }} ${{ github.event_name == 'pull_request' && '--since HEAD^' || '' }}
