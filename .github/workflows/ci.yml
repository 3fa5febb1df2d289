name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# Together, these jobs run `cargo xtask check`. A test in xtask/src/suites.rs fails if a step is missing.
jobs:
  style:
    name: Style
    strategy:
      fail-fast: false
      matrix:
        include:
          - xtask: format imports ruff mypy shellcheck go-vet idioms docs workflows
          - xtask: codegen web install
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: style
      - run: cargo xtask check --strict ${{ matrix.xtask }}

  linux:
    name: ${{ matrix.xtask }}
    needs: style
    strategy:
      fail-fast: false
      matrix:
        include:
          - xtask: clippy licenses advisories
            cache: lints
          - xtask: tests simulation simulator codec
            cache: tests
          - xtask: conformance security remedies
            cache: tests
            # For network partitions.
            prefix: .ci/as-root
          - xtask: kafka-tests
            cache: tests
          - xtask: browser
            cache: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: ${{ matrix.cache }}
          save: ${{ github.ref == 'refs/heads/main' }}
      - run: ${{ matrix.prefix }} cargo xtask check --strict ${{ matrix.xtask }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: reports-${{ strategy.job-index }}
          path: target/reports
          if-no-files-found: ignore

  macos:
    name: Tests on macOS
    needs: style
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: cargo xtask test
