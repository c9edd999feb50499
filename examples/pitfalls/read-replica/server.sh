# Starts the primary, or a streaming replica of $PRIMARY.
set -eu
if [ -z "${PRIMARY:-}" ]; then
  [ -f "$PGDATA/PG_VERSION" ] || {
    initdb --no-sync --auth trust --username notes --pwfile <(echo "$POSTGRES_PASSWORD")
    printf 'host %s all all scram-sha-256\n' all replication >>"$PGDATA/pg_hba.conf"
  }
elif [ ! -f "$PGDATA/PG_VERSION" ]; then
  PGPASSWORD=$POSTGRES_PASSWORD pg_basebackup -h "$PRIMARY" -U notes -D "$PGDATA" -R --checkpoint fast --no-sync
  chmod 700 "$PGDATA"
fi
exec postgres -h '*'
