#!/bin/bash
# The main step of action.yml. $GITHUB_ACTION_PATH is a clone or an installed package; both have ./firedrill.
set -euo pipefail

# A new folder and world, so that no earlier result is reported and no other job's world or fault is affected.
results=$(mktemp -d "$RUNNER_TEMP/firedrill-XXXXXXXX")
world=$(basename "$results" | tr '[:upper:]' '[:lower:]')
printf 'results=%s\nworld=%s\n' "$results" "$world" >>"$GITHUB_OUTPUT"

argv=("${COMMAND:-run}")
while read -r line; do
  [ -z "$line" ] || argv+=("$line")
done <<<"$ARGUMENTS"

# A map has no command faults to mark.
job=(--job "$world")
[ "${argv[0]}" != map ] || job=()

# The runner cancels a job by signalling only this process. A background process may ignore SIGINT.
trap 'signalled=true; kill -TERM $! 2>/dev/null || true' INT TERM HUP
"$GITHUB_ACTION_PATH/firedrill" "${argv[@]}" --yes --no-dashboard \
  --world "$world" "${job[@]}" --out "$results" --junit "$results/junit.xml" </dev/null &
# A signal also ends the wait.
signalled=true
while $signalled; do
  signalled=false
  status=0
  wait $! || status=$?
done

# An experiment's report summarizes its drills.
shopt -s nullglob
reports=("$results"/experiments/*/report.md)
[ ${#reports[@]} -gt 0 ] || mapfile -t reports < <(find "$results" -name report.md | sort)

# --dry-run and --help succeed without a drill.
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
