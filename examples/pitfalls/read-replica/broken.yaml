compose: compose.yaml
dependencies:
  db: { url: 'postgres://notes:${DB_PASSWORD}@db/postgres' }
  replica: { url: 'postgres://notes:${DB_PASSWORD}@replica/postgres', optional: true }
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
environment:
  FALL_BACK: 'no'
