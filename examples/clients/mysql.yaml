compose: [compose.yaml, databases/mysql.yaml]
environment: { RUNTIME: node, CLIENT: mysql2 }
dependencies:
  db: { url: 'mysql://root:${DB_PASSWORD}@db/notes' }
workload:
  write: { post: 'http://app:8080/{key}' }
  read: { get: 'http://app:8080/{key}' }
  verify:
    url: mysql://root:${DB_PASSWORD}@db/notes
    query: SELECT body FROM notes
