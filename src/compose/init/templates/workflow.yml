# Expects firedrill.yaml in the repository's root.
# Set the variables of an uncommitted .env file under `env`, with throwaway passwords.
# To gate pull requests, make the job `drill` a required status check.
# A pull request can change what a drill runs, so give this workflow no secret of a real environment, and never
# use pull_request_target. See docs/how-to/ci.md.
name: Disaster recovery drill
on:
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: '17 3 * * 1'
permissions:
  contents: read
# A shared group would cancel the waiting checks of other pull requests.
concurrency:
  group: firedrill-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  drill:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          # The stack's containers can mount the repository.
          persist-credentials: false
      # firedrill and its Node are installed outside the repository, so that they do not affect your own tools.
      - name: Install firedrill, which includes the action
        working-directory: ${{ runner.temp }}
        env:
          # A git URL of firedrill, or the URL or absolute path of the tarball from its `npm run package`.
          PACKAGE: TODO
        run: |
          npm install --prefix drill-tools --no-save --ignore-scripts "$PACKAGE" "node@npm:node-linux-${RUNNER_ARCH,,}@24"
          mkdir -p "$GITHUB_WORKSPACE/.github/firedrill"
          ln -sfn "$PWD/drill-tools/node_modules/firedrill" "$GITHUB_WORKSPACE/.github/firedrill/action"
      # If the job is cancelled or times out, the action heals its faults.
      - name: Run the drills of firedrill.yaml
        uses: ./.github/firedrill/action
