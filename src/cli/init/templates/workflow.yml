# Expects firedrill.yaml in the repository's root, and the tarball from firedrill's `npm run package` in vendor/.
# Pass the variables of an uncommitted .env file as repository secrets, under `env`.
name: Disaster recovery drill
on:
  workflow_dispatch:
  schedule:
    - cron: '17 3 * * 1'
permissions:
  contents: read
# A new run waits, so that it neither cancels a drill nor injects a second fault.
concurrency: firedrill
jobs:
  drill:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Install firedrill, which includes the action
        run: npm install --prefix vendor --no-save --ignore-scripts ./vendor/firedrill-*.tgz
      # If the job is cancelled or times out, the action heals its faults.
      - name: Run the drills in gamedays/
        uses: ./vendor/node_modules/firedrill
