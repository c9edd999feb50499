compose: ./compose.yaml
database: postgres://notes:example-password@db/notes
workload:
  write: { put: 'http://app:8080/notes/{key}' }
  read: { get: 'http://app:8080/notes/{key}' }
environment:
  DB_RESTART: unless-stopped
