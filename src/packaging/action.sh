#!/bin/bash
# The main step of action.yml.
set -euo pipefail

# A new folder and world, so that no earlier result is reported and no other job's world or fault is affected.
results=$(mktemp -d "$RUNNER_TEMP/firedrill-XXXXXXXX")
world=$(basename "$results" | tr '[:upper:]' '[:lower:]')
printf 'results=%s\nworld=%s\n' "$results" "$world" >>"$GITHUB_OUTPUT"

argv=("${COMMAND:-run}")
while read -r line; do
  [ -z "$line" ] || argv+=("$line")
done <<<"$ARGUMENTS"

# --job labels the run's `command` faults, so that they can be healed later. A map has no such faults.
job=(--job "$world")
[ "${argv[0]}" != map ] || job=()

# The runner cancels a job by signalling only this script, so the signal is forwarded to firedrill. It is sent as
# SIGTERM, because a background process may ignore SIGINT.
trap 'signalled=true; kill -TERM $! 2>/dev/null || true' INT TERM HUP
"$GITHUB_ACTION_PATH/src/packaging/action-firedrill.sh" "${argv[@]}" --yes --no-dashboard \
  --world "$world" "${job[@]}" --out "$results" --junit "$results/junit.xml" </dev/null &
# A trapped signal makes `wait` return early, so wait again until firedrill has exited.
signalled=true
while $signalled; do
  signalled=false
  status=0
  wait $! || status=$?
done

# If there is an experiment's report, show only that, because it summarizes the reports of its drills.
shopt -s nullglob
reports=("$results"/experiments/*/report.md)
[ ${#reports[@]} -gt 0 ] || mapfile -t reports < <(find "$results" -name report.md | sort)

# A run without a report is an error. Otherwise --dry-run and --help would pass although no drill ran.
[ ${#reports[@]} -gt 0 ] || status=3
case $status in
  0) verdict=pass ;;
  1) verdict=fail ;;
  2) verdict=unknown ;;
  *) verdict=error ;;
esac
echo "verdict=$verdict" >>"$GITHUB_OUTPUT"

{
  [ "$verdict" != error ] || printf '### ERROR firedrill did not finish; see the log of this step\n\n'
  for report in "${reports[@]}"; do
    cat "$report"
    echo
  done
} >>"$GITHUB_STEP_SUMMARY"
exit "$status"
