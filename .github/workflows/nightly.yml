name: Nightly tests
on:
  workflow_dispatch:
  schedule:
    - cron: '23 2 * * *'
permissions:
  contents: read
jobs:
  long:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Let the tests that switch users read the checkout
        run: chmod o+x "$HOME"
      # Tests install packages and create namespaces.
      - name: Run a shard of the long suite as root
        run: sudo env "PATH=$PATH" CI=true ./firedrill test long --shard ${{ matrix.shard }}/${{ strategy.job-total }}
      - name: Make the drill records and logs readable
        if: failure()
        run: sudo chown -R "$USER" .
      - name: Upload the drill records and logs
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: drills-${{ matrix.shard }}
          include-hidden-files: true
          retention-days: 7
          path: |
            drills/
            !drills/latest
            .firedrill/failed-up/
            .firedrill/test-*.log
