# Starts Postgres with the given options. An empty volume becomes a standby of $PRIMARY, or else a new database.
set -eu
if [ ! -f "$PGDATA/PG_VERSION" ]; then
  if [ -n "${PRIMARY:-}" ]; then
    pg_basebackup --host "$PRIMARY" --pgdata "$PGDATA" --checkpoint fast --write-recovery-conf
  else
    initdb --no-sync --auth trust --pwfile <(echo "$PGPASSWORD")
    echo 'host all,replication all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  fi
fi
exec postgres -h '*' "$@"
