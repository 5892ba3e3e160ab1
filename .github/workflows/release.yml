# Builds the archives of dist-workspace.toml and the image. For a version tag, also creates a draft release with them, their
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

env:
  DIST_VERSION: 0.34.0

jobs:
  # Fails before the long builds.
  notes:
    runs-on: ubuntu-24.04
    outputs:
      version: ${{ steps.notes.outputs.version }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Extract the release notes
        id: notes
        run: |
          version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
          echo "version=$version" >> "$GITHUB_OUTPUT"
          awk -v version="$version" '/^## / { on = $2 == version; next } on' CHANGELOG.md > notes.md
          grep -q . notes.md || { echo "error: CHANGELOG.md has no section for $version" >&2; exit 1; }
      - uses: actions/upload-artifact@v4
        with:
          name: notes
          path: notes.md

  image:
    needs: notes
    strategy:
      fail-fast: false
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-24.04}
          - {architecture: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    env:
      ARCHITECTURE: ${{ matrix.architecture }}
      IMAGE: schedscope:${{ needs.notes.outputs.version }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Build, run and save the image
        run: |
          docker build --platform "linux/$ARCHITECTURE" -f deploy/Dockerfile -t "$IMAGE" .
          docker run --rm --read-only --cap-drop ALL "$IMAGE" --version
          archive=image-linux-$ARCHITECTURE.tar.gz
          docker save "$IMAGE" | gzip > "$archive"
          sha256sum "$archive" > "$archive.sha256"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.architecture }}
          if-no-files-found: error
          path: image-linux-*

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
      - name: Install the C compiler for musl
        if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install -y musl-tools
      - name: Install Rust and dist
        run: |
          rust=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
          rustup toolchain install stable "$rust" --profile minimal --target "$TARGET" --no-self-update
          rustup default "$rust"
          cargo +stable install cargo-dist --locked --version "$DIST_VERSION"
      - name: Build the archive
        run: |
          cargo fetch --locked
          # dist fails if the tag is not the version in Cargo.toml.
          if [ "$GITHUB_REF_TYPE" = tag ]; then set -- --tag "$GITHUB_REF_NAME"; fi
          dist build --artifacts=local --target "$TARGET" "$@"
      - name: Unpack the archive and run the binary
        run: |
          cd "$(mktemp -d)"
          archive="$GITHUB_WORKSPACE/target/distrib/schedscope-$TARGET"
          if [ "$RUNNER_OS" = Windows ]; then 7z x "$archive.zip"; else tar -xzf "$archive.tar.gz" --strip-components=1; fi
          if [ "$RUNNER_OS" = Linux ]; then file schedscope | grep -E 'statically linked|static-pie linked'; fi
          ./schedscope --version
          ./schedscope learn --check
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
    needs: [build, image]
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
