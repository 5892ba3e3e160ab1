# Runs deploy/release for each target. For a version tag, also creates a draft release with the archives, the images, their
# checksums and the krew manifest.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  # Fails before the long builds.
  notes:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Extract the release notes
        run: |
          version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
          if [ "$GITHUB_REF_TYPE" = tag ] && [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "error: the tag is $GITHUB_REF_NAME, but Cargo.toml has the version $version" >&2
            exit 1
          fi
          awk -v version="$version" '/^## / { on = $2 == version; next } on' CHANGELOG.md > notes.md
          grep -q . notes.md || { echo "error: CHANGELOG.md has no section for $version" >&2; exit 1; }
      - uses: actions/upload-artifact@v4
        with:
          name: notes
          path: notes.md

  build:
    needs: notes
    strategy:
      fail-fast: false
      matrix:
        include:
          - {target: aarch64-apple-darwin, runner: macos-15}
          - {target: aarch64-unknown-linux-musl, runner: ubuntu-24.04-arm}
          - {target: x86_64-apple-darwin, runner: macos-15-intel}
          - {target: x86_64-pc-windows-msvc, runner: windows-2025}
          - {target: x86_64-unknown-linux-musl, runner: ubuntu-24.04}
    runs-on: ${{ matrix.runner }}
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install the tools for the static binary and the image
        if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install -y buildah musl-tools
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - name: Install Rust
        run: |
          rust=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
          rustup toolchain install "$rust" --profile minimal --target "$TARGET" --no-self-update
          rustup default "$rust"
      - name: Build the release
        run: python deploy/release --target "$TARGET"
      - name: Unpack the archive and run the binary
        run: |
          cd "$(mktemp -d)"
          archive="$GITHUB_WORKSPACE/target/distrib/schedscope-$TARGET"
          if [ "$RUNNER_OS" = Windows ]; then 7z x "$archive.zip"; else tar -xzf "$archive.tar.gz" --strip-components=1; fi
          if [ "$RUNNER_OS" = Linux ]; then file schedscope | grep -E 'statically linked|static-pie linked'; fi
          ./schedscope --version
          ./schedscope learn --check
          ./schedscope replay --check preemption-pdb
      - name: Run the image
        if: runner.os == 'Linux'
        run: |
          image=$(docker load --quiet --input target/distrib/schedscope-image-*.tar.gz | sed 's/^Loaded image: //')
          docker run --rm --read-only --cap-drop ALL "$image" --version
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.target }}
          if-no-files-found: error
          path: |
            target/distrib/*.tar.gz
            target/distrib/*.zip
            target/distrib/*.sha256

  release:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          path: artifacts
          merge-multiple: true
      - name: Verify and collect the checksums
        working-directory: artifacts
        run: grep -h . ./*.sha256 | tee sha256.sum | sha256sum --check --strict
      - name: Write the krew manifest
        run: deploy/krew/manifest artifacts "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME" > artifacts/schedscope.yaml
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          mv artifacts/notes.md .
          gh release create "$GITHUB_REF_NAME" artifacts/* --draft --verify-tag --title "$GITHUB_REF_NAME" --notes-file notes.md
