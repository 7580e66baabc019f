# The parts of the release check that need neither root nor the scripts of third-party suites.
name: Long checks

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  verify:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        step:
          - slow-scenarios
          - more-schedules
          - fresh-seeds
          - fuzz
          - mutants
          - soak-quorum
          - soak-zookeeper
          - upgrade
          - clients
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: cargo xtask verify --long ${{ matrix.step }}
