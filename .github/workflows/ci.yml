name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        job: [main, traced, wide]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: rust:1
      # Programs in virtual time are traced, also after they have changed their user.
      options: --security-opt seccomp=unconfined --cap-add SYS_PTRACE
    steps:
      - uses: actions/checkout@v7
      - run: rustup component add clippy rustfmt
      - run: .ci/run ${{ matrix.job }}

  # The two commands of the README, on the machines where newcomers try them. Tests that cannot run there skip themselves.
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: macos-latest, container: "" }
          - { runner: ubuntu-24.04-arm, container: "" }
          - { runner: ubuntu-latest, container: "rust:1" }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - run: cargo run --locked -- run scenarios/quickstart.json
      - run: cargo test --locked --no-fail-fast
      # Where nothing can be traced, programs run only in real time.
      - run: cargo test --locked --test long a_correct_program_passes_in_real_time
      - run: cargo test --locked --test suites -- determinism released_files

  # Hosts, async nodes and rumormill-ambient on ARM. The job `test` runs the tests of the engine there.
  arm:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 40
    env:
      PROPTEST_RNG_SEED: "1"
      # The optimiser inlines functions whose names some tests would look for.
      WITHOUT_NAMES: "1"
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - run: cargo test --locked --no-fail-fast --profile long
        working-directory: crates/tokio

  # These jobs type-check everything, also the long suites, for the other platforms and with the oldest supported Rust.
  compile:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: macos-latest, rust: stable }
          - { runner: ubuntu-24.04-arm, rust: stable }
          # The tasks of maintainers need Unix.
          - { runner: windows-latest, rust: stable, options: --exclude xtask --exclude gate }
          - { runner: ubuntu-latest, rust: "1.100" }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    env:
      RUSTFLAGS: -D warnings
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install ${{ matrix.rust }} --profile minimal
      - run: cargo +${{ matrix.rust }} check --workspace --all-targets --locked ${{ matrix.options }}
