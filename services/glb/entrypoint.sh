#!/bin/sh
# Generates the HAProxy configuration for one client area and runs HAProxy. Set one of the first two variables.
#   FIREDRILL_BACKENDS    each data set with its home region and its regions, nearest first (orders:a:b,a,c stock:b:b,c).
#                         Routes follow the readiness of gate.<region>; see protocol/reference/data-set.ts for ports.
#   FIREDRILL_SERVERS     HTTP servers, nearest first (app.b:8080 app.a:8080). The first that passes GET /healthz is used.
#   FIREDRILL_TIMEOUT_MS  how long a server may take to respond; by default slightly above the gate's 2.5 s write timeout
set -eu
[ -n "${FIREDRILL_SERVERS:-}" ] ||
  : "${FIREDRILL_BACKENDS:?not set; set it to each data set with its home and its regions, such as orders:a:b,a,c}"

regions_of() { echo "${1##*:}" | tr , ' '; }

for_each_data_set() { # command
  port=8080
  for entry in $FIREDRILL_BACKENDS; do
    name=${entry%%:*} home=$(echo "$entry" | cut -d : -f 2) order=$(regions_of "$entry")
    "$1"
    port=$((port + 100))
  done
}

# Formats HAProxy's own errors like those of the order service (protocol/reference/order.ts). The outcome is `failed` if no
# connection was established, and `unknown` once the request may have been sent.
own_error() { # status outcome reason
  printf '  http-error status %s content-type application/json string {"error":"%s","outcome":"%s","reason":"%s","primary":null}\n' \
    "$1" "point-of-presence" "$2" "$3" | sed 's/string \(.*\)$/string '"'"'\1'"'"'/'
}

# steering.lua updates this map in memory. The file holds the routes that apply until a region reports its readiness.
routes=/tmp/routes.map
initial_routes() {
  echo "$name.writes $home"
  echo "$name.reads ${order%% *}"
}

# A route change closes no connection: a write that is held during a switchover must still be answered.
proxies() {
  cat <<END
frontend $name
  bind :$port
  use_backend $name-%[str($name.reads),map($routes)] if { method GET HEAD OPTIONS }
  use_backend $name-%[str($name.writes),map($routes)]
END
  for region in $order; do
    echo "backend $name-$region"
    echo "  server gate gate.$region:$port"
  done
}

# A check must connect within `inter`, which needs only the server's kernel, and then has a second for the response. Two
# failures in a row therefore detect a lost region in about a second, but tolerate a busy server.
checked_proxy() {
  set -- $FIREDRILL_SERVERS
  cat <<END
listen regions
  bind :8080
  monitor-uri /all-healthy
  monitor fail if { nbsrv(regions) lt $# }
  balance first
  option httpchk GET /healthz
  timeout check 1s
END
  interval=400ms
  for server; do
    echo "  server ${server%:*} $server check inter $interval fastinter 100ms fall 2 rise 5"
    interval=1s
  done
}

if [ -n "${FIREDRILL_SERVERS:-}" ]; then
  lua='' sections=$(checked_proxy)
else
  for_each_data_set initial_routes >$routes
  # The first data set is in every region.
  lua="lua-load $(dirname "$0")/steering.lua $routes $(regions_of "${FIREDRILL_BACKENDS%% *}")"
  sections=$(for_each_data_set proxies)
fi

# Each connection needs two file descriptors, and HAProxy does not start if the limit (sometimes 1,024) is too low.
connections=4000
files=$(ulimit -Hn)
if [ "$files" != unlimited ] && [ "$files" -lt 8100 ]; then connections=$(((files - 100) / 2)); fi

cat >/tmp/haproxy.cfg <<END
global
  log stdout format raw local0
  nbthread 1
  maxconn $connections
  stats socket ipv4@127.0.0.1:9999 level operator
  $lua

defaults
  mode http
  log global
  option httplog
  option dontlog-normal
  default-server init-addr libc,none
  # Never retry, so that each operation is exactly one attempt.
  retries 0
  timeout connect 1s
  timeout server ${FIREDRILL_TIMEOUT_MS:-2900}ms
  timeout client 10s
  timeout http-request 10s
  timeout http-keep-alive 60s
  # Keepalives close idle connections to a dead region. A stale one would fail the first request after recovery.
  option srvtcpka
  srvtcpka-idle 2s
  srvtcpka-intvl 1s
  srvtcpka-cnt 2
$(own_error 500 unknown 'internal error in the load balancer')
$(own_error 502 unknown 'the region closed the connection before responding')
$(own_error 503 failed 'no connection to the region')
$(own_error 504 unknown 'the region did not respond in time')

$sections
END
exec haproxy -db -f /tmp/haproxy.cfg
