# Expects firedrill.yaml in the repository's root, and the tarball from firedrill's `npm pack` in vendor/.
# Pass the variables of an uncommitted .env file as repository secrets, under `env`.
name: Disaster recovery drill
on:
  workflow_dispatch:
  schedule:
    - cron: '17 3 * * 1'
permissions:
  contents: read
jobs:
  drill:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Install
        run: npm install --global --ignore-scripts ./vendor/firedrill-*.tgz
      - name: Validate the runbooks
        run: firedrill validate
      - name: Run the drill
        run: firedrill run --yes --no-dashboard --junit drills/junit.xml
      - name: Write the job summary
        if: always()
        run: if [ -f drills/latest/report.md ]; then cat drills/latest/report.md >> "$GITHUB_STEP_SUMMARY"; fi
      - name: Upload the report and the JUnit file
        if: always()
        uses: actions/upload-artifact@v5
        with:
          name: drill-report
          path: |
            drills/
            !drills/latest
      - name: Remove the containers
        if: always()
        run: firedrill down
