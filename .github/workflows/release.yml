# Builds and tests the release files. For a tag, it also attaches them to a draft release.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  verify:
    uses: ./.github/workflows/ci.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm-scm
      options: --privileged --init --shm-size 1g
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: apt-get -q install -y --no-install-recommends dpkg-dev jq unzip xz-utils zip
      - run: bin/release
      - name: Compare the version with the tag
        if: github.ref_type == 'tag'
        run: ls "target/release/kintsugi_${GITHUB_REF_NAME#v}_amd64.deb"
      - run: bin/verify --install
      - run: src/test/release/runtime
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: target/release
          compression-level: 0

  install:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: target/release
      - run: |
          sudo apt-get -q update
          sudo apt-get -q install -y buildah debian-archive-keyring debootstrap systemd-container
      - run: sudo src/test/release/package
      - run: sudo src/test/release/image
      - run: sudo src/test/release/cluster

  publish:
    if: github.ref_type == 'tag'
    needs: [verify, install]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
