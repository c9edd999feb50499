#!/bin/sh
# Runs Postgres without the agent, for the multi-writer stack. Only the region's app may connect over the network.
set -eu
folder=/var/lib/firedrill/postgres
settings='--config-file=/etc/firedrill/postgresql.conf -c restart_after_crash=on -c log_min_messages=warning'
if [ "$(id -u)" = 0 ]; then
  chown postgres: $folder
  exec setpriv --reuid=postgres --regid=postgres --init-groups sh "$0"
fi
if [ ! -d $folder/data ]; then
  rm -rf $folder/new
  cp -a /var/lib/postgresql/template $folder/new
  printf 'DROP DATABASE firedrill\nCREATE DATABASE firedrill\n' | postgres --single -D $folder/new $settings postgres >/dev/null
  printf 'local all all trust\nhost firedrill agent app.%s trust\n' "$FIREDRILL_SITE" >$folder/new/pg_hba.conf
  sync --file-system $folder/new
  mv $folder/new $folder/data
fi
# After a kill, these files name a process ID that the new container may reuse.
rm -f $folder/data/postmaster.pid /var/run/postgresql/.s.PGSQL.*
exec postgres -D $folder/data $settings
