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
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # .ci/run installs Debian's packages. Tests make network namespaces, mounts and loop devices, and need /tmp on a real disk.
    container:
      image: node:22-bookworm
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
