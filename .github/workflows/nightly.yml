name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.command }} --part ${{ matrix.part }}/6
    strategy:
      fail-fast: false
      matrix:
        command: [bin/torture, bin/verify --long]
        part: [1, 2, 3, 4, 5, 6]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: buildpack-deps:bookworm-scm
      # The host's /dev shows the loop devices that are created after the container has started.
      options: --privileged --init --shm-size 1g --volume /dev:/dev
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          fetch-depth: 0 # The upgrade tests build an earlier revision.
      - uses: ./.github/actions/setup
      - run: bin/verify --install
      - run: ${{ matrix.command }} --part ${{ matrix.part }}/6
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-reports-${{ strategy.job-index }}
          path: target/test-reports
