title: Recovery plan
parameters:
  decision: { default: 5s }
backup:
  - name: Back up the diary
    exec:
      in: app
      command: |
        set -e
        # The database comes first, so that the archive has the file of each of its rows.
        sqlite3 /data/diary.db '.backup /backups/diary.db'
        tar -C / -czf /backups/files.tar.gz uploads keys || [ $? = 1 ]
failover:
  - name: Decide to fail over
    hold: ${decision}
  - fence: a
  - name: Restore the diary
    exec:
      in: app-b
      command: |
        set -e
        cp /backups/diary.db /data/
        tar -C / -xzf /backups/files.tar.gz
  - start: { services: [app-b] }
  - drain: a
