name: Nightly

# Runs `cargo xtask soak`, with one job per step. A test in xtask/src/suites.rs fails if a step is missing.
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency: nightly-${{ github.ref }}

jobs:
  soak:
    name: ${{ matrix.xtask }}
    if: github.event_name == 'workflow_dispatch' || !github.event.repository.fork
    strategy:
      fail-fast: false
      matrix:
        include:
          - xtask: simulation
          - xtask: disasters
          - xtask: mirrors
          - xtask: model
          - xtask: conformance
            prefix: .ci/as-root
          - xtask: kafka-tests
          - xtask: damage
          - xtask: power-cuts
            prefix: .ci/as-root
            micromamba: true
            apt: btrfs-progs xfsprogs
          - xtask: upgrade
          - xtask: migration
          - xtask: tiering
            micromamba: true
          - xtask: endurance
          - xtask: exactly-once
          - xtask: registry
          - xtask: security
            prefix: .ci/as-root
          - xtask: pipeline
            apt: postgresql
          - xtask: client
          - xtask: fixtures
          - xtask: install
          - xtask: deploy
            prefix: .ci/as-root
            micromamba: true
            apt: buildah
          - xtask: containers
            prefix: .ci/as-root
            micromamba: true
            apt: busybox-static
          - xtask: checklist
            prefix: .ci/as-root
            micromamba: true
            apt: prometheus
          - xtask: monitoring
            apt: prometheus
          - xtask: remedies
            apt: faketime
            prefix: .ci/as-root
          - xtask: incidents
            prefix: .ci/as-root
          - xtask: instructions
            apt: valgrind
          - xtask: rustdoc
          - xtask: macos
          - xtask: portable
          - xtask: browser
          - xtask: console
          - xtask: site
          - xtask: fuzz
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade test builds an earlier commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: tests
      - if: matrix.apt
        run: sudo apt-get install -qq ${{ matrix.apt }}
      - if: matrix.micromamba
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.xtask == 'power-cuts'
        name: Install a compiler for C23
        run: |
          micromamba create --yes --prefix "$RUNNER_TEMP/gcc" --channel conda-forge gcc=16
          echo "$RUNNER_TEMP/gcc/bin" >>"$GITHUB_PATH"
      - run: ${{ matrix.prefix }} cargo xtask soak --strict ${{ matrix.xtask }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: ${{ matrix.xtask }}
          path: |
            target/reports
            target/conformance/run/**/*.log
            !target/conformance/run/**/0000*.log
            fuzz/artifacts
          if-no-files-found: ignore
          retention-days: 14
