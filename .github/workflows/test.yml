name: Tests
on:
  push:
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      # Tests install packages and switch users.
      - name: Run the checks and the tests as root
        run: sudo env "PATH=$PATH" CI=true .ci/run
      - name: Make the drill records and logs readable
        if: failure()
        run: sudo chown -R "$USER" .
      - name: Upload the drill records and logs
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: drills-${{ matrix.runner }}
          include-hidden-files: true
          retention-days: 7
          path: |
            drills/
            !drills/latest
            .firedrill/failed-up/
            .firedrill/test-*.log
  # A new user's first steps, without root.
  first-drill:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-22.04, ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: ./firedrill doctor --smoke
      - uses: ./
        with:
          arguments: region-loss
          artifact-name: first-drill-${{ matrix.runner }}
