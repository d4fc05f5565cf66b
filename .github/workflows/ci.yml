# Runs each section of .ci/run as its own job: the gate for each change, and `.ci/run --release` every night.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      sections: ${{ steps.list.outputs.sections }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        env:
          NIGHTLY: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'yes' || '' }}
        # A single section sets itself up.
        run: echo "sections=$(.ci/run ${NIGHTLY:+--release} --list | jq -cRn '[inputs] - ["setup"]')" >>"$GITHUB_OUTPUT"

  section:
    needs: list
    name: ${{ matrix.section }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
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
      - run: .ci/toolchains.sh /opt/synod-toolchains >>"$GITHUB_PATH"
      - run: .ci/run ${{ matrix.section }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.section }}
          path: |
            build/ci/*.log
            build/*/log
