# The tests with about ten times as many seeds, and with every cell of the table of broken systems.
name: Thorough

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  thorough:
    strategy:
      fail-fast: false
      matrix:
        arguments:
          - thorough -- --partition count:1/6
          - thorough -- --partition count:2/6
          - thorough -- --partition count:3/6
          - thorough -- --partition count:4/6
          - thorough -- --partition count:5/6
          - thorough -- --partition count:6/6
          - benchmarks browser bare confined tokio
          - packages
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      image: rust:1
      # Programs in virtual time are traced, also after they have changed their user.
      options: --security-opt seccomp=unconfined --cap-add SYS_PTRACE
    steps:
      - uses: actions/checkout@v7
      - run: rustup component add clippy rustfmt
      - run: RUMORMILL_THOROUGH=1 .ci/run ${{ matrix.arguments }}
