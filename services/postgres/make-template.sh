#!/bin/sh
# Creates an empty cluster in $1. All nodes start as copies of it, so they share one system identifier.
set -eu
template=$1
bin=/usr/lib/postgresql/17/bin
sockets=$(mktemp -d)
# Use small WAL segments, because a standby that connects fetches its current segment again from the start.
"$bin/initdb" --pgdata="$template" --username=agent --auth=trust --encoding=UTF8 --locale-provider=builtin \
  --builtin-locale=C.UTF-8 --locale=C.UTF-8 --data-checksums --wal-segsize=1 --no-sync --no-instructions
# Keep the settings outside the data directory, so that pg_rewind and base backups cannot overwrite them.
: > "$template/postgresql.conf"
# Keep no old WAL, because pg_rewind would copy it across the WAN.
"$bin/pg_ctl" --pgdata="$template" --wait --silent \
  --options="--config-file=/etc/firedrill/postgresql.conf -c data_directory=$template -c hba_file=$template/pg_hba.conf \
    -c ident_file=$template/pg_ident.conf -c listen_addresses= -c unix_socket_directories=$sockets -c fsync=off \
    -c wal_keep_size=0 -c wal_recycle=off" start
"$bin/psql" --host="$sockets" --username=agent --dbname=postgres --quiet --set=ON_ERROR_STOP=1 \
  --file=/etc/firedrill/schema.sql
"$bin/pg_ctl" --pgdata="$template" --wait --silent --mode=fast stop
rm -rf "$sockets"
