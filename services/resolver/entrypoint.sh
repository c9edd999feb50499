#!/bin/sh
# Generates the unbound configuration for one client area and runs unbound. /etc/hosts must define dns.<region>.
#   FIREDRILL_REGIONS        all regions (a,b,c)
#   FIREDRILL_SERVE_EXPIRED  yes or no (default): serve expired records while no server responds (RFC 8767)
set -eu
: "${FIREDRILL_REGIONS:?not set; set it to the list of regions, such as a,b,c}"

case "${FIREDRILL_SERVE_EXPIRED:=no}" in
  yes | no) ;;
  *)
    echo "environment variable FIREDRILL_SERVE_EXPIRED: expected yes or no, found '$FIREDRILL_SERVE_EXPIRED'; set it to one of them" >&2
    exit 3
    ;;
esac

servers() {
  for region in $(echo "$FIREDRILL_REGIONS" | tr , ' '); do
    address=$(awk -v name="dns.$region" '$1 !~ /:/ { for (i = 2; i <= NF; i++) if ($i == name) { print $1; exit } }' /etc/hosts)
    if [ -z "$address" ]; then
      echo "/etc/hosts has no address for dns.$region; give the container an extra_hosts entry for it" >&2
      exit 3
    fi
    echo "  stub-addr: $address"
  done
}
stub_addresses=$(servers)

cat >/tmp/unbound.conf <<END
server:
  interface: 0.0.0.0
  port: 53
  access-control: 0.0.0.0/0 allow
  username: ""
  chroot: ""
  directory: "/tmp"
  pidfile: ""
  use-syslog: no
  logfile: ""
  verbosity: 0
  do-ip6: no
  # Small: the zone has a handful of names.
  num-threads: 1
  msg-cache-size: 64k
  rrset-cache-size: 128k
  key-cache-size: 16k
  neg-cache-size: 16k
  infra-cache-numhosts: 100
  outgoing-range: 64
  num-queries-per-thread: 64
  incoming-num-tcp: 8
  outgoing-num-tcp: 8
  # The zone is not signed and there is no root to ask: everything else is refused. unbound itself would answer
  # NXDOMAIN for all of "test." (RFC 6761).
  module-config: "iterator"
  local-zone: "." refuse
  local-zone: "firedrill.test." transparent
  # Honor TTLs exactly.
  cache-min-ttl: 0
  cache-max-negative-ttl: 5
  serve-expired: $FIREDRILL_SERVE_EXPIRED
  # Switch away from an unresponsive server quickly, and probe it again soon.
  unknown-server-time-limit: 200
  infra-cache-min-rtt: 50
  infra-host-ttl: 10
  infra-keep-probing: yes
  # Prefer the nearest server for 95% of queries.
  fast-server-permil: 950
  fast-server-num: 1
  outbound-msg-retry: 6
  # Avoid extra queries and records, which this small private zone does not need.
  qname-minimisation: no
  minimal-responses: yes
  target-fetch-policy: "0 0 0 0 0"
stub-zone:
  name: "firedrill.test."
  stub-no-cache: no
  stub-tcp-upstream: no
$stub_addresses
remote-control:
  control-enable: no
END
exec unbound -d -p -c /tmp/unbound.conf
