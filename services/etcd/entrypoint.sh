#!/bin/sh
# Starts this region's etcd member. With existing data, it rejoins. Without data, it bootstraps a new cluster only on the
# first start in a new world. Otherwise it has lost its disk, and with it its votes, so it must be removed and re-added
# with the agreement of a majority (etcd documentation, "Replacing a failed machine").
set -eu
: "${FIREDRILL_SITE:?not set; set it to the region of this etcd member}"
: "${FIREDRILL_REGIONS:?not set; set it to the regions of all members, such as a,b,c}"
# The clock shim relies on Go internals (contributing/fault-injection.md#clock-skew). If it is incompatible, only the clock-skew fault should fail.
if [ -n "${LD_PRELOAD:-}" ] && ! etcd --version >/dev/null 2>&1; then
  echo "etcd does not start with the clock shim; using the host clock, so clock-skew faults will fail" >&2
  unset LD_PRELOAD
fi
data=/var/lib/firedrill/etcd
# This marker is outside the volume, so it survives a lost disk.
known=/var/lib/firedrill/etcd-was-here
own="http://etcd.$FIREDRILL_SITE:2380"
others=
members=
for site in $(echo "$FIREDRILL_REGIONS,${FIREDRILL_WITNESS:-}" | tr , ' '); do
  members="$members,$site=http://etcd.$site:2380"
  [ "$site" = "$FIREDRILL_SITE" ] || others="$others,http://etcd.$site:2379"
done
members="${members#,}"
others="${others#,}"

ask() {
  etcdctl --endpoints "$others" --dial-timeout 2s --command-timeout 5s "$@"
}

# Lines of `member list`: id, status, name, peer URL, client URL, learner.
replace() {
  while :; do
    if list="$(ask member list 2>&1)"; then
      line="$(printf '%s\n' "$list" | grep -F ", $own," || true)"
      # An earlier attempt already added the replacement member.
      case "$line" in *", unstarted, "*) return ;; esac
      if [ -n "$line" ]; then
        echo "this member has lost its disk; removing it from the cluster and adding it again" >&2
        ask member remove "${line%%,*}" >&2 || { sleep 1; continue; }
      fi
      ask member add "$FIREDRILL_SITE" --peer-urls "$own" >&2 && return
    else
      echo "this member has lost its disk and is waiting for a majority of the others: $list" >&2
    fi
    sleep 1
  done
}

mkdir -p "$data"
chmod 700 "$data"
state=new
# etcd creates its WAL last. If the first start was interrupted before that, the member has no identity yet.
if [ ! -d "$data/member/wal" ] && { [ -e "$known" ] || [ "${FIREDRILL_ETCD:-new}" = existing ]; }; then
  rm -rf "$data/member"
  replace
  state=existing
fi
# Create the marker only once the WAL exists, so that an interrupted first start can be repeated.
(until [ -d "$data/member/wal" ]; do sleep 0.2; done; : > "$known") &
# Small heap, one thread for Go: the whole store is a few hundred bytes.
export GOMAXPROCS="${GOMAXPROCS:-1}" GOMEMLIMIT="${GOMEMLIMIT:-48MiB}"
# Peers are addressed by name because a member has a different IP address from each site.
# A killed leader is replaced in 1 to 2 s. The heartbeat interval is the longest that etcd allows for this election timeout.
# Writes are durable in the Raft log, so the backend's commit timer can be slow.
exec etcd \
  --name "$FIREDRILL_SITE" \
  --data-dir "$data" \
  --listen-client-urls http://0.0.0.0:2379 \
  --advertise-client-urls "http://etcd.$FIREDRILL_SITE:2379" \
  --listen-peer-urls http://0.0.0.0:2380 \
  --initial-advertise-peer-urls "$own" \
  --initial-cluster "$members" \
  --initial-cluster-token "firedrill-${FIREDRILL_WORLD:-default}" \
  --initial-cluster-state "$state" \
  --backend-batch-interval 1s \
  --heartbeat-interval 200 \
  --election-timeout 1000 \
  --pre-vote \
  --snapshot-count 1000 \
  --max-snapshots 2 \
  --max-wals 2 \
  --quota-backend-bytes 67108864 \
  --auto-compaction-mode revision \
  --auto-compaction-retention 1000 \
  --log-level warn
