set -eu
if [ ! -f "$PGDATA/PG_VERSION" ]; then
  initdb --no-sync --encoding UTF8 --auth trust --username "$POSTGRES_USER" --pwfile <(echo "$POSTGRES_PASSWORD")
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  echo "CREATE DATABASE \"$POSTGRES_DB\"" | postgres --single -F postgres >/dev/null
fi
exec postgres -h '*'
