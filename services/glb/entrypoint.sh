#!/bin/sh
# Generates the HAProxy configuration for one client area and runs HAProxy. /etc/hosts must define gate.<region>.
#   FIREDRILL_REGIONS    all regions (a,b,c)
#   FIREDRILL_AREAS      each client area with its nearest region (na:a,eu:b)
#   FIREDRILL_SITE       this client area
#   FIREDRILL_HOME       the initial write region
#   FIREDRILL_DATA_SETS  additional data sets with their home regions (stock:b); see protocol/data-set.ts for ports
#   FIREDRILL_REPLICAS   regions of data sets that are not replicated everywhere (stock:b+c+d)
#   FIREDRILL_LINKS      link delays in ms (a-na:10,b-na:45)
set -eu
: "${FIREDRILL_REGIONS:?not set; set it to the list of regions, such as a,b,c}"
: "${FIREDRILL_AREAS:?not set; set it to the list of client areas, such as na:a,eu:b}"

near=''
areas=''
for pair in $(echo "$FIREDRILL_AREAS" | tr , ' '); do
  areas="$areas${areas:+, }${pair%%:*}"
  if [ "${pair%%:*}" = "${FIREDRILL_SITE:-}" ]; then near=${pair#*:}; fi
done
if [ -z "$near" ]; then
  echo "environment variable FIREDRILL_SITE: expected one of $areas, found '${FIREDRILL_SITE:-}'; set it to this container's client area" >&2
  exit 3
fi
# Prints "DELAY_MS REGION" for each region. The delay is 0 if none is configured.
distances() {
  for region in $(echo "$FIREDRILL_REGIONS" | tr , ' '); do
    ms=0
    for link in $(echo "${FIREDRILL_LINKS:-}" | tr , ' '); do
      case "${link%:*}" in "$FIREDRILL_SITE-$region" | "$region-$FIREDRILL_SITE") ms=${link#*:} ;; esac
    done
    echo "$ms $region"
  done
}
# Sort regions nearest first. Ties keep their configured order.
order=$near
for region in $(distances | sort -s -n -k 1,1 | cut -d ' ' -f 2); do
  if [ "$region" != "$near" ]; then order="$order $region"; fi
done
case " $order " in
  *" ${FIREDRILL_HOME:=${FIREDRILL_REGIONS%%,*}} "*) ;;
  *)
    echo "environment variable FIREDRILL_HOME: expected one of $FIREDRILL_REGIONS, found '$FIREDRILL_HOME'; set it to the home region" >&2
    exit 3
    ;;
esac

# The regions that hold a data set, the nearest first.
everywhere=$order
replicas_of() { # name
  stated=$(echo "${FIREDRILL_REPLICAS:-}" | tr , '\n' | sed -n "s/^$1://p")
  for region in $everywhere; do
    case "+${stated:-$region}+" in *"+$region+"*) printf '%s ' "$region" ;; esac
  done
}

for_each_data_set() { # command
  port=8080
  for pair in "orders:$FIREDRILL_HOME" $(echo "${FIREDRILL_DATA_SETS:-}" | tr , ' '); do
    name=${pair%%:*} home=${pair#*:} order=$(replicas_of "${pair%%:*}")
    "$1"
    port=$((port + 100))
  done
}

# Formats HAProxy's own errors like those of the order service (protocol/order.ts). The outcome is `failed` if no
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
for_each_data_set initial_routes >$routes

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
  lua-load $(dirname "$0")/steering.lua $routes $everywhere

defaults
  mode http
  log global
  option httplog
  option dontlog-normal
  default-server init-addr libc,none
  # Never retry, so that each operation is exactly one attempt.
  retries 0
  timeout connect 1s
  # Slightly above the 2.5 s write timeout of the gate.
  timeout server 2900ms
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

$(for_each_data_set proxies)
END
exec haproxy -db -f /tmp/haproxy.cfg
