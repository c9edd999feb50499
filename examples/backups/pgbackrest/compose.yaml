x-postgres: &postgres
  build: ../postgres
  command: [bash, /start.sh, --archive_mode=on, --archive_timeout=5, '--archive_command=pgbackrest archive-push %p']
  environment:
    PGPASSWORD: ${PGPASSWORD}
    PGBACKREST_STANZA: main
    PGBACKREST_PG1_PATH: /var/lib/postgresql/data
    PGBACKREST_REPO1_PATH: /backups
    PGBACKREST_REPO1_BUNDLE: 'y'
    PGBACKREST_REPO1_RETENTION_FULL: '2'
    PGBACKREST_COMPRESS_TYPE: lz4
    PGBACKREST_LOG_LEVEL_FILE: 'off'
  healthcheck: { test: [CMD, pg_isready], interval: 1s, start_period: 2m }

services:
  db:
    <<: *postgres
    volumes: &volumes ['data:/var/lib/postgresql/data', 'backups:/backups', 'socket:/var/run/postgresql']

  full-backup:
    <<: *postgres
    command: [sh, -c, 'pgbackrest stanza-create && pgbackrest backup --type=full --start-fast']
    volumes: *volumes
    depends_on:
      db: { condition: service_healthy }

  spare-db:
    <<: *postgres
    profiles: [recovery]
    volumes: ['spare-data:/var/lib/postgresql/data', 'backups:/backups']

volumes:
  data:
  spare-data:
  backups:
  socket:
