#!/bin/sh
# Writes HAProxy's configuration for one client area and becomes HAProxy. Environment: FIREDRILL_REGIONS (`a,b,c`), FIREDRILL_AREAS
# (`na:a,eu:b`: each area with the region nearest to it), FIREDRILL_SITE (this area), FIREDRILL_HOME (the initial write
# region), FIREDRILL_DATA_SETS (`stock:b`: further data sets with their homes; each has ports of its own, protocol/data-set.ts).
# FIREDRILL_REPLICAS (`stock:b+c+d`) has the regions of those that are not in all.
# FIREDRILL_LINKS (`a-na:10,b-na:45`) has the delays that a topology states. The names gate.<region> stand in /etc/hosts.
set -eu
: "${FIREDRILL_REGIONS:?expected the world's regions, such as a,b,c, saw nothing}"
: "${FIREDRILL_AREAS:?expected the world's client areas, such as na:a,eu:b, saw nothing}"

near=''
areas=''
for pair in $(echo "$FIREDRILL_AREAS" | tr , ' '); do
  areas="$areas${areas:+, }${pair%%:*}"
  if [ "${pair%%:*}" = "${FIREDRILL_SITE:-}" ]; then near=${pair#*:}; fi
done
if [ -z "$near" ]; then
  echo "environment variable FIREDRILL_SITE: expected one of $areas, saw '${FIREDRILL_SITE:-}'; set it to this container's client area" >&2
  exit 3
fi
# A line for each region: the delay of its link from here, or 0 where none is stated, and its name.
distances() {
  for region in $(echo "$FIREDRILL_REGIONS" | tr , ' '); do
    ms=0
    for link in $(echo "${FIREDRILL_LINKS:-}" | tr , ' '); do
      case "${link%:*}" in "$FIREDRILL_SITE-$region" | "$region-$FIREDRILL_SITE") ms=${link#*:} ;; esac
    done
    echo "$ms $region"
  done
}
# The nearest first; those that are equally far in their order.
order=$near
for region in $(distances | sort -s -n -k 1,1 | cut -d ' ' -f 2); do
  if [ "$region" != "$near" ]; then order="$order $region"; fi
done
case " $order " in
  *" ${FIREDRILL_HOME:=${FIREDRILL_REGIONS%%,*}} "*) ;;
  *)
    echo "environment variable FIREDRILL_HOME: expected one of $FIREDRILL_REGIONS, saw '$FIREDRILL_HOME'; set it to the home region" >&2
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

# The errors that HAProxy itself answers, in the shape of every error of the order service (protocol/order.ts).
# Without a connection to a region nothing was sent: `failed`. Once a request is on its way its outcome is `unknown`.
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

# A connection takes two files, and HAProxy does not start if they may not be opened: some Dockers allow 1,024.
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
  # Each operation is one attempt: nobody on the way sends it a second time.
  retries 0
  timeout connect 1s
  # A little above the 2.5 s in which the order service answers.
  timeout server 2900ms
  timeout client 10s
  timeout http-request 10s
  timeout http-keep-alive 60s
  # Connections that are kept for reuse end with their region: one that outlived it would break the first request after its return.
  option srvtcpka
  srvtcpka-idle 2s
  srvtcpka-intvl 1s
  srvtcpka-cnt 2
$(own_error 500 unknown 'the point of presence failed inside')
$(own_error 502 unknown 'the region broke the connection before it answered')
$(own_error 503 failed 'no connection to the region')
$(own_error 504 unknown 'the region did not answer in time')

$(for_each_data_set proxies)
END
exec haproxy -db -f /tmp/haproxy.cfg
