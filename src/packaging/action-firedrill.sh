#!/bin/bash
# Runs firedrill for a step of action.yml. $GITHUB_ACTION_PATH is a clone or an installed package; both have ./firedrill.
set -eu

# The generated workflow installs Node beside the package, so that the job's other steps keep their own Node.
node_folder=$(dirname "$(realpath "$GITHUB_ACTION_PATH")")/node/bin
[ ! -x "$node_folder/node" ] || PATH=$node_folder:$PATH
exec "$GITHUB_ACTION_PATH/firedrill" "$@"
