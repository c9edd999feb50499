compose: ./compose.yaml
regions:
  main: [db, app]
  recovery: [standby-db, spare-app, proxy]
dormant: [spare-app]
workload:
  write: { put: 'http://proxy:8080/notes/{key}' }
  read: { get: 'http://proxy:8080/notes/{key}' }
  verify: { url: 'postgres://postgres:${PGPASSWORD}@db,standby-db/postgres', query: SELECT key FROM notes }
