#!/bin/sh
# Passes on the leader and on running replicas.
set -e
get() { busybox wget -T 4 -qO- "http://127.0.0.1:8008/$1"; }
get readiness
# In synchronous mode, Patroni cannot fail over until it has recorded a synchronous standby.
[ "$SYNCHRONOUS_MODE" = false ] || get cluster | grep -q '"sync_standby"'
