# Hosts in namespaces, for swarm.sh and engine.sh. They define $state, $run, $name, fail and the command "boot HOST".

wait_for() {
  local deadline=$((SECONDS + 90))
  until "$@" &>/dev/null; do
    ((SECONDS < deadline)) || fail "timed out waiting for \"$*\". See the logs in $state."
    sleep 0.2
  done
}

# Background processes are marked in their environment, so a stale PID file never identifies another process.
launch() { SWARM_RIG_PROCESS=$run/$1 setsid -f sh -c 'echo $$ >"$SWARM_RIG_PROCESS.pid"; exec "$@"' sh "${@:2}" </dev/null &>>"$state/$1.log"; }
is_running() { [[ -f $run/$1.pid ]] && grep -qszxF "SWARM_RIG_PROCESS=$run/$1" "/proc/$(<"$run/$1.pid")/environ"; }
has_exited() { ! is_running "$1"; }
init_pid() { pgrep -P "$(<"$run/$1.pid")"; }

on_host() {
  is_running "$1" || fail "$1 is powered off. Run \"start $1\" first."
  nsenter --target "$(init_pid "$1")" --all "${@:2}"
}
start_daemon() { on_host "$1" setsid -f "${@:2}" </dev/null &>>"$state/$1.log"; }

# Runs as PID 1 of a host's new namespaces.
boot() {
  hostname "$1"
  ip link set lo up
  mount -t tmpfs -o mode=755 tmpfs /run
  mkdir -m 755 /run/{sshd,rig,cgroup}
  mount --bind "$run" /run/rig
  # A new sysfs lists this host's network devices, but lacks the control groups.
  mount --rbind /sys/fs/cgroup /run/cgroup
  mount -t sysfs sysfs /sys
  mount --move /run/cgroup /sys/fs/cgroup
  # Docker 20.10 derives the engine ID from a file in /etc/docker.
  for path in /var/lib/docker /etc/docker; do
    mkdir -p "$state/$1$path" $path
    mount --bind "$state/$1$path" $path
  done
  cd /
  IFS=: read -ra hidden <"$run/hidden"
  for path in "${hidden[@]}"; do
    [[ ! -d $path ]] || mount -t tmpfs tmpfs "$path"
  done
  mount --make-rshared /
  touch /run/booted
  # The kernel reaps the children of a process that ignores SIGCHLD.
  exec env --ignore-signal=CHLD sleep infinity
}
has_booted() { test -e "/proc/$(init_pid "$1")/root/run/booted"; }

kill_host() {
  kill -KILL "$(init_pid "$1")"
  # With cgroup v1, a paused container cannot exit until it is thawed.
  for file in /sys/fs/cgroup/freezer/{"$name-$1"/,}*/freezer.state; do
    if [[ -d $state/$1/var/lib/docker/containers/$(basename "${file%/*}") ]]; then echo THAWED >"$file" || true; fi
  done
  wait_for has_exited "$1"
  find /sys/fs/cgroup -depth -type d -path "*/$name-$1*" -delete 2>/dev/null || true
}

configure_containerd() {
  cat >"$run/containerd.toml" <<END
version = 2
root = "/var/lib/docker/containerd"
disabled_plugins = ["io.containerd.grpc.v1.cri"]
END
}
