#!/bin/bash
# Runs a command as an unprivileged user in Docker's group, in that user's own copy of the checkout:
#   test/rigs/non-root.sh ./firedrill test e2e
# The user has no account. The home folder, NON_ROOT_HOME, keeps the downloads and results of earlier runs.
# Without an image registry, only root can build the base image, so run ./firedrill up --build-only first.
set -euo pipefail

uid=1501
home=${NON_ROOT_HOME:-/var/tmp/firedrill-user}
copy=$home/firedrill
checkout=$(realpath "${0%/*}/../..")
socket=${DOCKER_HOST:-unix:///var/run/docker.sock}

fail() { echo "non-root rig: $*" >&2; exit 1; }
((EUID == 0)) || fail 'changing the user requires root. Run this as root.'
(($# > 0)) || fail 'usage: non-root.sh COMMAND...'
[[ ! -e $home || -e $home/.non-root-rig ]] || fail "$home was not created by this rig. Set NON_ROOT_HOME to a new folder."

"$checkout/firedrill" test --help >/dev/null
mkdir -p "$copy" "$home/tmp"
touch "$home/.non-root-rig"
find "$copy" -mindepth 1 -maxdepth 1 ! -name .firedrill ! -name drills -exec rm -rf {} +
tar -cC "$checkout" --anchored --exclude=./{.git,.firedrill,drills} . | tar -xC "$copy"
tar -cC "$checkout" .firedrill/{installed,toolchain/.} | tar -xC "$copy"
chown -RhP $uid:$uid "$home"

cd "$copy"
node=(.firedrill/toolchain/node_modules/node-*/bin)
exec setpriv --reuid=$uid --regid=$uid --groups="$(stat -Lc %g "${socket#unix://}")" \
  env -u XDG_RUNTIME_DIR -u DOCKER_CONFIG -u USER -u LOGNAME HOME="$home" TMPDIR="$home/tmp" PATH="$copy/$node:$PATH" "$@"
