compose: [compose.yaml, databases/postgres.yaml]
environment: { RUNTIME: node, CLIENT: node-postgres }
dependencies:
  db: { url: 'postgres://notes:${DB_PASSWORD}@db/notes' }
workload:
  write: { post: 'http://app:8080/{key}' }
  read: { get: 'http://app:8080/{key}' }
  verify:
    url: postgres://notes:${DB_PASSWORD}@db/notes
    query: SELECT body FROM notes
