#!/bin/sh
# Starts this region's member. A member that finds its data rejoins as itself. One without data begins a new cluster, but only if this
# container has never run and was made for a new world: a member that has lost its disk has forgotten its votes, so it is removed and
# added again, which a majority of the others has to agree on (etcd's documentation, "Replacing a failed machine").
set -eu
: "${FIREDRILL_SITE:?expected the region of this etcd member, saw nothing; set FIREDRILL_SITE}"
: "${FIREDRILL_REGIONS:?expected the regions of all members, such as a,b,c, saw nothing; set FIREDRILL_REGIONS}"
# The clock that can be set depends on how Go finds the kernel's (docs/decisions/013). Where that differs, only clock-skew is to fail.
if ! etcd --version >/dev/null 2>&1; then
  echo "etcd does not run with a clock that can be set: it keeps the machine's" >&2
  unset LD_PRELOAD
fi
data=/var/lib/firedrill/etcd
# In the container, beside the volume: it outlasts a lost disk.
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
      # Added before, and not started since: it is the new one.
      case "$line" in *", unstarted, "*) return ;; esac
      if [ -n "$line" ]; then
        echo "this member has lost its disk: it is removed from the cluster and added again" >&2
        ask member remove "${line%%,*}" >&2 || { sleep 1; continue; }
      fi
      ask member add "$FIREDRILL_SITE" --peer-urls "$own" >&2 && return
    else
      echo "this member has lost its disk and waits for a majority of the others: $list" >&2
    fi
    sleep 1
  done
}

mkdir -p "$data"
chmod 700 "$data"
state=new
# etcd writes its log last: a member whose first start was broken off before that knows neither its id nor its cluster.
if [ ! -d "$data/member/wal" ] && { [ -e "$known" ] || [ "${FIREDRILL_ETCD:-new}" = existing ]; }; then
  rm -rf "$data/member"
  replace
  state=existing
fi
# Noted once there is something to lose: a start that was broken off before that is begun again.
(until [ -d "$data/member/wal" ]; do sleep 0.2; done; : > "$known") &
# Small heap, one thread for Go: the whole store is a few hundred bytes.
export GOMAXPROCS="${GOMAXPROCS:-1}" GOMEMLIMIT="${GOMEMLIMIT:-48MiB}"
# Peers are known by name, since a member has another address as seen from each site.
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
