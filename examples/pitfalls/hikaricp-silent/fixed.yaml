compose: ../../apps/hikaricp/compose.yaml
dependencies:
  db: { url: 'postgres://notes:${DB_PASSWORD}@db/notes' }
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
environment:
  POOL: fixed/Pool.java
