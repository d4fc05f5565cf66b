# Runs the README's commands on fresh systems: weekly, and when the files that declare or install dependencies change.
name: Minimal systems

on:
  push:
    branches: [main]
    paths:
      - '**/dependencies.*'
      - .github/workflows/minimal.yml
      - etc/install.mk
      - tests/install-packages.sh
      - tests/packaging/install/minimal.sh
  pull_request:
    paths:
      - '**/dependencies.*'
      - .github/workflows/minimal.yml
      - etc/install.mk
      - tests/install-packages.sh
      - tests/packaging/install/minimal.sh
  schedule:
    - cron: '47 3 * * 0'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  minimal:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: sudo tests/install-packages.sh debian-archive-keyring
      - run: sudo make check-minimal
