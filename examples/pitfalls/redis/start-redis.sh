#!/bin/sh
# Starts Redis with redis1 as the primary. The arguments override the options below.
set -eu
primary=redis1
if [ "$WAIT_IF_EMPTY" = yes ] && [ ! -d appendonlydir ] && [ "$(hostname)" = redis1 ]; then
  # If a replica has data, stay down until Sentinel has replaced this server.
  while redis-cli -h redis2 info keyspace | grep -q keys= &&
    redis-cli -h redis2 role | grep -qx slave && redis-cli -h redis3 role | grep -qx slave; do
    sleep 1
  done
fi
if [ "$ASK_PEERS_AT_START" = yes ]; then
  for peer in redis2 redis3; do
    if timeout 5 redis-cli -h "$peer" role | grep -qx master; then primary=$peer; fi
  done
fi
[ "$primary" = "$(hostname)" ] || set -- --replicaof "$primary" 6379 "$@"
exec redis-server --protected-mode no --save '' --appendonly yes --repl-diskless-sync-delay 0 "$@"
