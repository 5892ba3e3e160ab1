# Runs .ci/run, which installs the tools that are not set up here.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 180 || 90 }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install the oldest supported Rust
        run: |
          version=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
          rustup toolchain install "$version" --profile minimal --component clippy,rustfmt --no-self-update
          rustup default "$version"
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v5
        id: go
        with:
          go-version: "1.27"
          # The programs are cached instead of the much larger build cache.
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: Swatinem/rust-cache@v2
        with:
          cache-on-failure: true
      - name: Cache the Go programs
        uses: actions/cache@v4
        with:
          path: ~/.cache/schedscope-ci/go-*
          key: go-programs-${{ runner.arch }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('.ci/run', 'tests/**/peer/**') }}
      - name: Update the package lists, from which promtool is downloaded
        run: sudo apt-get update
      # The runner has Chromium and ChromeDriver. Ubuntu's package of Selenium would add a second browser.
      - name: Install Selenium
        run: |
          python3 -m venv "$RUNNER_TEMP/selenium"
          "$RUNNER_TEMP/selenium/bin/pip" install 'selenium==4.*'
          echo "SCHEDSCOPE_SELENIUM_PYTHON=$RUNNER_TEMP/selenium/bin/python" >>"$GITHUB_ENV"
      - run: .ci/run
        if: github.event_name != 'schedule'
      - run: .ci/run deep
        if: github.event_name == 'schedule'

  # .ci/run only type-checks these platforms.
  platform:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, windows-2025]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install the oldest supported Rust
        run: |
          version=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
          rustup toolchain install "$version" --profile minimal --no-self-update
          rustup default "$version"
      - uses: Swatinem/rust-cache@v2
        with:
          cache-on-failure: true
      - name: Build the program and run the lessons
        run: cargo run --locked -- learn --check
      - name: Run the tests, which require Unix
        if: runner.os != 'Windows'
        run: cargo test --locked --no-fail-fast

  # Not part of .ci/run, because it needs the network and its result changes without a commit.
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: micromamba create -y -q -p "$RUNNER_TEMP/cargo-deny" -c conda-forge cargo-deny=0.19
      - run: PATH=$PATH:$RUNNER_TEMP/cargo-deny/bin cargo deny --locked check --config .ci/deny.toml advisories
