compose: ./compose.yaml
outside: [backups] # the volume stands in for an object store
workload: postgres://postgres:${PGPASSWORD}@db/postgres
members: [db]
