# Builds and tests the release files. For a tag, it then publishes them; see CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Refuses a tag before hours are spent on it. bin/publish repeats these checks.
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - if: github.ref_type == 'tag'
        run: bin/publish --check "$GITHUB_REF_NAME"

  verify:
    needs: check
    uses: ./.github/workflows/ci.yml

  site:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: buildpack-deps:bookworm-scm
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: bin/verify --site
      - uses: actions/upload-artifact@v7
        with:
          name: site
          path: target/site
          overwrite: true

  build:
    needs: check
    strategy:
      matrix:
        arch: [amd64, arm64]
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm-scm
      options: --privileged --init --shm-size 1g
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # The tests upgrade from the previous release, which is built here.
      - uses: ./.github/actions/setup
      - run: apt-get -q install -y --no-install-recommends dpkg-dev jq unzip zip
      - run: bin/release
      # Both runtimes have the same modules.
      - if: matrix.arch == 'amd64'
        run: bin/verify --install && src/test/release/runtime
      - uses: actions/upload-artifact@v7
        with:
          name: built-${{ matrix.arch }}
          path: target/release
          compression-level: 0
          overwrite: true
      - run: src/test/release/previous-package
      - uses: actions/upload-artifact@v7
        with:
          name: previous-${{ matrix.arch }}
          path: target/previous-release
          compression-level: 0
          overwrite: true

  install:
    needs: build
    strategy:
      matrix:
        arch: [amd64, arm64]
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: built-${{ matrix.arch }}
          path: target/release
      - uses: actions/download-artifact@v8
        with:
          name: previous-${{ matrix.arch }}
          path: target/previous-release
      - run: |
          sudo apt-get -q update
          sudo apt-get -q install -y buildah debian-archive-keyring debootstrap systemd-container
      - run: sudo bin/release-image
      - run: sudo src/test/release/package
      - run: sudo src/test/release/image target/release/kintsugi-*-image.tar
      - run: sudo src/test/release/cluster
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          path: target/release
          compression-level: 1
          overwrite: true

  publish:
    if: github.ref_type == 'tag'
    needs: [verify, install, site]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Two releases must not decide at the same time which of them is the latest.
    concurrency: publish
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          pattern: "{amd64,arm64,site}"
          path: target/publish
      - uses: azure/setup-helm@v4
      - run: |
          sudo apt-get -q update
          sudo apt-get -q install -y buildah skopeo
      - run: bin/publish "$GITHUB_REF_NAME" target/publish
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
