# Runs each section of .ci/run as its own job.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      sections: ${{ steps.list.outputs.sections }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: echo "sections=$(.ci/run --list | jq -cRn '[inputs]')" >>"$GITHUB_OUTPUT"

  section:
    needs: list
    name: ${{ matrix.section }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        section: ${{ fromJSON(needs.list.outputs.sections) }}
    container:
      image: debian:12
      options: --privileged --init # the tests create namespaces and mounts
    steps:
      - name: Prepare the container
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --system --add safe.directory '*'
          # The sanitizers of Debian 12 crash with more address-space randomization.
          echo 28 >/proc/sys/vm/mmap_rnd_bits
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build earlier releases
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.section }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.section }}
          path: |
            build/ci/*.log
            build/*/log

  minimal:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: sudo tests/install-packages.sh debian-archive-keyring
      - run: sudo make check-minimal
