compose: ./compose.yaml
environment: { COMPOSE_PROFILES: recovery }
regions:
  main: [db]
  recovery: [spare-db]
dormant: [spare-db]
jobs: [full-backup]
outside: [backups] # the volume stands in for an object store
workload: postgres://postgres:${PGPASSWORD}@db,spare-db/postgres
