services:
  db:
    build: ../postgres
    environment:
      PGPASSWORD: ${PGPASSWORD}
    volumes: ['data:/var/lib/postgresql/data', 'backups:/backups:ro']
    healthcheck: { test: [CMD, pg_isready], interval: 1s, start_period: 2m }

  backup:
    build: ../postgres
    init: true
    command: [sh, /dump.sh]
    environment:
      PGHOST: db
      PGPASSWORD: ${PGPASSWORD}
      DUMP_USER: ${DUMP_USER:-postgres}
    volumes: ['backups:/backups', './dump.sh:/dump.sh:ro']
    depends_on:
      db: { condition: service_healthy }

volumes:
  data:
  backups:
