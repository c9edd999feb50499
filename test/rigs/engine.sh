#!/bin/bash
# A second Docker engine beside this machine's own: the version in Debian 14 (28.5), with the containerd image store,
# minimum API 1.44, Compose 2 and buildx. It needs root, and runc and docker-init from Debian's docker.io package.
#   up             start it in its own namespaces
#   up desktop     imitate a desktop VM as well: it cannot see the checkout, its monotonic clock is 1,000 s ahead,
#                  it is named colima, and its ports are forwarded after 5 s
#   run COMMAND... run a command on the engine's host, or for a desktop outside it, with that engine as its Docker
#   down           stop it. Programs, images and logs remain in ENGINE_RIG
set -euo pipefail
shopt -s nullglob

script=$(realpath "$0")
checkout=${script%/test/rigs/*}
state=${ENGINE_RIG:-/var/tmp/firedrill-engine}
run=$state/run
name=firedrill-engine
# firedrill recognizes Colima by the host name.
if [[ -e $run/desktop || ${1:-}/${2:-} == up/desktop ]]; then host=colima; else host=engine; fi
programs=$state/programs
plugins=$programs/usr/libexec/docker/cli-plugins
export PATH=$programs/usr/bin:$programs/usr/sbin:$plugins:$PATH:/usr/sbin
unset DOCKER_HOST DOCKER_CONTEXT

source "${script%/*}/namespaces.sh"

fail() { echo "engine rig: $*" >&2; exit 1; }

# Uses its own package lists, and installs nothing from them.
download() {
  local apt=$state/apt
  local options=(-o "Dir::Etc::SourceList=$apt/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$apt/lists" -o "Dir::Cache=$apt")
  mkdir -p "$apt/lists/partial"
  echo 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian forky main' >"$apt/sources.list"
  apt-get "${options[@]}" update
  (cd "$apt" && apt-get "${options[@]}" download {docker.io,docker-cli,containerd,docker-compose,docker-buildx}/forky)
  for package in "$apt"/*.deb; do dpkg-deb -x "$package" "$apt/unpacked"; done
  mv "$apt/unpacked" "$programs"
  rm -r "$apt"
}

up() {
  [[ ! -e $run ]] || fail "a rig already exists in $state. Run \"down\" first."
  [[ -d $programs ]] || download
  command -v slirp4netns || { apt-get update && apt-get install -y --no-install-recommends slirp4netns; }
  mkdir -p "$run"
  trap down EXIT
  local clock=()
  echo >"$run/hidden"
  if [[ $host == colima ]]; then
    touch "$run/desktop"
    echo "$checkout" >"$run/hidden"
    clock=(--time --monotonic 1000 --boottime 1000)
  fi
  # Both kinds share their images.
  mkdir -p "$state/data"
  ln -sfT data "$state/$host"
  configure_containerd
  launch $host unshare --net --uts --ipc --mount --pid --mount-proc --fork "${clock[@]}" bash "$script" boot $host
  wait_for has_booted $host
  # User-mode networking gives image builds access to the package mirrors, without changing this machine's firewall.
  launch network slirp4netns --configure --mtu=65520 "$(init_pid $host)" eth0
  wait_for on_host $host ip route get 10.0.2.3
  echo 'nameserver 10.0.2.3' >"$run/resolv.conf"
  echo '{ "features": { "containerd-snapshotter": true } }' >"$state/data/etc/docker/daemon.json"
  on_host $host sh -ec 'mount --bind /run/rig/resolv.conf /etc/resolv.conf; mkdir -p "$2"; mount --bind "$1" "$2"' \
    sh "$plugins" /usr/local/lib/docker/cli-plugins
  start_daemon $host containerd --config /run/rig/containerd.toml
  wait_for on_host $host test -S /run/containerd/containerd.sock
  start_daemon $host env DOCKER_MIN_API_VERSION=1.44 dockerd -H unix:///var/run/docker.sock -H unix:///run/rig/docker.sock \
    --containerd /run/containerd/containerd.sock --cgroup-parent "/$name-$host"
  wait_for on_host $host timeout 20 docker version
  [[ $host != colima ]] || launch ports node "${script%/*}/forward-ports.ts" "$run/docker.sock" "$(init_pid $host)"
  trap - EXIT
}

down() {
  [[ -d $run ]] || return 0
  for process in ports network; do has_exited $process || kill -KILL "$(<"$run/$process.pid")"; done
  has_exited $host || kill_host $host
  rm -rf "$run"
}

run_command() {
  is_running $host || fail "there is no rig in $state. Run \"up\", or set ENGINE_RIG."
  [[ $host != colima ]] || DOCKER_HOST=unix://$run/docker.sock exec "$@"
  on_host $host env --chdir="$PWD" "$@"
}

((EUID == 0)) || fail 'creating namespaces requires root. Run this as root.'
case ${1:-}/${2:-} in
  up/ | up/desktop) up >/dev/null ;;
  down/) down ;;
  run/?*) run_command "${@:2}" ;;
  boot/?*) (($$ == 1)) && boot "$2" ;;
  *) fail 'usage: up [desktop] | run COMMAND... | down' ;;
esac
