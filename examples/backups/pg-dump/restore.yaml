title: Lose the database's disk and restore the latest dump
objectives: { rto: 60s, rpo: 30s }
load: { rate: 20/s }
method:
  - fault: { id: job, kind: container-kill, target: backup, background: true, wait-out: true }
    notes: Stop the backup job, so that it does not dump the empty database.
  - fault: { id: disk, kind: disk-loss, target: db, wait-out: true }
  - heal: disk
  - exec:
      in: db
      restore: true
      command: |
        until pg_isready --quiet; do sleep 0.2; done
        latest=$(ls /backups/*.sql.gz | tail -n 1)
        gunzip --test "$latest" && gunzip <"$latest" | psql --quiet --output /dev/null --set ON_ERROR_STOP=1 && echo "$latest"
  - heal: job
  - wait-for: { event: steady, within: 30s }
