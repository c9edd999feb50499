#!/bin/bash
# Implements the commands of swarm.ts, which sets SWARM_RIG, SWARM_RIG_HIDE and SWARM_RIG_NODE.
# Each host has a veth link to a router in a separate network namespace. Delays and packet filters are applied there,
# so this machine's firewall is not involved.
set -euo pipefail
shopt -s nullglob

state=$SWARM_RIG
run=$state/run
name=firedrill-rig
# TEST-NET-3 (RFC 5737) overlaps neither the worlds' range nor Docker's address pools.
# Local proxies may use this range too, so only the addresses of the hosts and the router are routed.
net=203.0.113
gateway=$net.254
remote_hosts=(lab-2 lab-3)
hub_socket=unix:///var/run/docker.sock
user_config=${DOCKER_CONFIG:-$HOME/.docker}
export DOCKER_CONFIG=$run/docker PATH=$run/bin:$PATH:/usr/sbin
unset DOCKER_HOST DOCKER_CONTEXT

source "${0%/*}/namespaces.sh"

fail() { echo "swarm rig: $*" >&2; exit 1; }
address() { echo "$net.${1#lab-}"; }
hub() { docker -H $hub_socket "$@"; }
router() { nsenter --net=/run/netns/$name "$@"; }

# Usage: filter add|remove MATCH...
filter() {
  if router iptables -w -C FORWARD "${@:2}" -j DROP 2>/dev/null; then
    [[ $1 == add ]] || router iptables -w -D FORWARD "${@:2}" -j DROP
  else
    [[ $1 == remove ]] || router iptables -w -A FORWARD "${@:2}" -j DROP
  fi
}

# Usage: connect HOST DEVICE PID, where PID is a process in the host's network namespace.
connect() {
  router ip -batch - <<END
link add $1 type veth peer name $2 netns $3
address add $gateway peer $(address "$1") dev $1
link set $1 up
END
  nsenter --target "$3" --net ip -batch - <<END
address add $(address "$1") peer $gateway dev $2
link set $2 up
route add $net.0/30 via $gateway
END
}

start_docker() {
  local listen=(-H unix:///var/run/docker.sock)
  [[ $1 != lab-3 ]] || listen+=(-H "tcp://$(address "$1"):2376" --tlsverify
    --tlscacert /run/rig/ca.pem --tlscert /run/rig/server.pem --tlskey /run/rig/server.key)
  on_host "$1" test -e /run/docker.pid ||
    start_daemon "$1" env PATH="$(<"$run/path")" dockerd "${listen[@]}" \
      --containerd /run/containerd/containerd.sock --cgroup-parent "/$name-$1"
  wait_for timeout 20 docker --context "$1" version
}

kill_docker() { on_host "$1" sh -c 'kill -KILL "$(cat /run/docker.pid)" && rm /run/docker.pid'; }

power_on() {
  if has_exited "$1"; then
    local clock=() offset
    offset=$(<"$run/clock-offset")
    [[ $1 != lab-3 || $offset == 0 ]] || clock=(--time --monotonic "$offset" --boottime "$offset")
    launch "$1" unshare --net --uts --ipc --mount --pid --mount-proc --fork "${clock[@]}" bash "$0" boot "$1"
    wait_for has_booted "$1"
    connect "$1" eth0 "$(init_pid "$1")"
    on_host "$1" ip route add default via $gateway
    start_daemon "$1" env PATH="$(<"$run/path")" containerd --config /run/rig/containerd.toml
    [[ $1 != lab-2 ]] || start_daemon "$1" /usr/sbin/sshd -D -e -f /run/rig/sshd_config
    wait_for on_host "$1" test -S /run/containerd/containerd.sock
  fi
  start_docker "$1"
}

power_off() {
  is_running "$1" || return 0
  # The link goes first, so that peers receive no FIN or RST.
  router ip link delete "$1" || true
  kill_host "$1"
}

set_delay() {
  [[ $2 =~ ^[0-9]+(\.[0-9]+)?$ ]] || fail "invalid delay \"$2\". Specify milliseconds, such as 2.5."
  local tun=delay-$1 table=${1#lab-}
  echo "$2" >"$run/$tun.new"
  mv "$run/$tun.new" "$run/$tun"
  if [[ $2 == 0 ]]; then
    router ip route replace throw default table "$table"
    return
  fi
  if has_exited "$tun"; then
    launch "$tun" nsenter --net=/run/netns/$name "$SWARM_RIG_NODE" "${0%/*}/swarm-relay.ts" "$tun" "$run/$tun"
    wait_for router ip link set "$tun" up mtu 65535 txqueuelen 10000
    chrt --fifo --pid 1 "$(<"$run/$tun.pid")" || echo 'swarm rig: the delay will vary with CPU load.' >&2
  fi
  router ip route replace default dev "$tun" table "$table"
}

set_mtu() {
  on_host "$1" ip link set eth0 mtu "$2"
  router ip link set "$1" mtu "$2"
  # The hub would otherwise remember a smaller path MTU for ten minutes.
  ip route flush cache
}

# Usage: filter_port add|remove HOST PORT
filter_port() {
  for protocol in tcp udp; do
    for direction in -s -d; do filter "$1" $direction "$(address "$2")" -p $protocol --dport "$3"; done
  done
}

create_router() {
  ip netns add $name
  router sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,default}.{rp_filter,send_redirects}=0
  # Packets for a host that is powered off are dropped without an ICMP error.
  router ip link set lo up
  router ip route add blackhole default
  # A host's table leads to its relay while it has a delay. Each packet from or to the host passes the relay once.
  for host in "${remote_hosts[@]}"; do
    router ip -batch - <<END
rule add priority 1 iif $host table ${host#lab-}
rule add priority 2 iif delay-$host to $(address "$host") table main
rule add priority 3 to $(address "$host") table ${host#lab-}
END
  done
  connect lab-1 $name $$
}

configure_ssh() {
  [[ -x /usr/sbin/sshd ]] || { apt-get update && apt-get install -y --no-install-recommends openssh-server; } >&2
  for key in host client; do ssh-keygen -q -t ed25519 -N '' -f "$run/ssh-$key"; done
  echo "$(address lab-2) $(<"$run/ssh-host.pub")" >"$run/known_hosts"
  cat >"$run/sshd_config" <<END
HostKey /run/rig/ssh-host
AuthorizedKeysFile /run/rig/ssh-client.pub
AuthenticationMethods publickey
StrictModes no
SetEnv HOME=/run
END
  cat >"$run/ssh_config" <<END
IdentityFile "$run/ssh-client"
IdentitiesOnly yes
UserKnownHostsFile "$run/known_hosts"
END
  local ssh
  ssh=$(command -v ssh)
  printf '#!/bin/sh\nexec %q -F %q "$@"\n' "$ssh" "$run/ssh_config" >"$run/bin/ssh"
  chmod +x "$run/bin/ssh"
}

create_certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
    -keyout "$run/$1.key" -out "$run/$1.pem" "${@:2}" 2>>"$state/openssl.log"
}

create_contexts() {
  local signed=(-CA "$run/ca.pem" -CAkey "$run/ca.key" -addext basicConstraints=CA:FALSE)
  create_certificate ca
  create_certificate server "${signed[@]}" -addext "subjectAltName=IP:$(address lab-3)"
  create_certificate client "${signed[@]}" -addext extendedKeyUsage=clientAuth
  docker context create lab-1 --docker host=$hub_socket
  docker context create lab-2 --docker "host=ssh://root@$(address lab-2)"
  docker context create lab-3 --docker "host=tcp://$(address lab-3):2376,ca=$run/ca.pem,cert=$run/client.pem,key=$run/client.key"
  [[ ! -d $user_config/cli-plugins ]] || ln -s "$user_config/cli-plugins" "$DOCKER_CONFIG/"
}

is_ready() { [[ $(hub node inspect -f '{{.Status.State}}' "$1") == ready ]]; }

up() {
  [[ ! -e $run && ! -e /run/netns/$name ]] || fail 'a rig already exists on this machine. Run "down" with its SWARM_RIG first.'
  local membership
  membership=$(hub info -f '{{.Swarm.LocalNodeState}}')
  [[ $membership == inactive ]] || fail "this machine's Docker engine is already in a Swarm. Use another machine, or leave the Swarm."
  mkdir -p "$run"/{bin,docker}
  chmod 700 "$run"
  trap down EXIT
  # Saved so that a restart from another shell uses the same programs and settings.
  echo "$PATH" >"$run/path"
  echo "$SWARM_RIG_HIDE" >"$run/hidden"
  echo "${SWARM_RIG_CLOCK_OFFSET:-1000}" >"$run/clock-offset"
  configure_containerd
  configure_ssh
  create_contexts
  create_router
  hub swarm init --listen-addr "$(address lab-1)" --advertise-addr "$(address lab-1)"
  for host in "${remote_hosts[@]}"; do
    # Only images survive from an earlier rig.
    rm -rf "$state/$host"/var/lib/docker/{swarm,network,volumes,containers}
    power_on "$host"
    docker --context "$host" swarm join --token "$(hub swarm join-token -q worker)" "$(address lab-1)"
    wait_for is_ready "$host"
  done
  trap - EXIT
}

down() {
  [[ -d $run ]] || return 0
  for host in "${remote_hosts[@]}"; do
    power_off "$host"
    has_exited "delay-$host" || kill -KILL "$(<"$run/delay-$host.pid")"
  done
  local advertised
  advertised=$(hub info -f '{{.Swarm.NodeAddr}}')
  if [[ $advertised == "$(address lab-1)" ]]; then
    hub swarm leave --force
    hub network disconnect --force docker_gwbridge gateway_ingress-sbox 2>/dev/null || true
    hub network rm docker_gwbridge || true
  fi
  [[ ! -e /sys/class/net/$name ]] || ip link delete $name
  [[ ! -e /run/netns/$name ]] || ip netns delete $name
  rm -rf "$run"
}

((EUID == 0)) || fail 'creating namespaces requires root. Run this as root.'
if (($# > 1)); then
  [[ $2 == lab-[23] ]] || fail "cannot control host \"$2\". Specify lab-2 or lab-3."
  [[ -d $run ]] || fail "there is no rig in $state. Run \"up\", or set SWARM_RIG."
fi
case ${1:-}/$# in
  up/1) up >/dev/null ;;
  down/1) down >/dev/null ;;
  env/1) printf 'export SWARM_RIG=%q DOCKER_CONFIG=%q PATH=%q:"$PATH"\n' "$state" "$DOCKER_CONFIG" "$run/bin" ;;
  boot/2) (($$ == 1)) && boot "$2" ;;
  kill/2) kill_docker "$2" ;;
  start/2) power_on "$2"; wait_for is_ready "$2" ;;
  power-off/2) power_off "$2" ;;
  delay/3) set_delay "$2" "$3" ;;
  mtu/3) set_mtu "$2" "$3" ;;
  block/3) filter_port add "$2" "$3" ;;
  unblock/3) filter_port remove "$2" "$3" ;;
  exec/*) on_host "${@:2}" ;;
  *) fail 'usage: up | down | env | kill HOST | start HOST | power-off HOST | delay HOST MS | mtu HOST BYTES | block HOST PORT | unblock HOST PORT | exec HOST COMMAND...' ;;
esac
