# "firedrill run region-loss" fails, because the volumes stay in the lost region. It passes with the block that it prints.
compose: compose.yaml
dependencies:
  db: { url: 'postgres://notes:${POSTGRES_PASSWORD}@db/notes' }
setup:
  - { in: db, command: [psql, -U, notes, -c, CREATE TABLE notes (key text PRIMARY KEY)] }
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
