# Dumps the database every 20 s. Like many such scripts, it ignores a failure of pg_dump, because gzip succeeds.
while :; do
  sleep 20 &
  pg_dump --username "$DUMP_USER" --clean --if-exists postgres | gzip >/backups/partial &&
    mv /backups/partial "/backups/$(date +%s.%3N).sql.gz"
  wait
done
