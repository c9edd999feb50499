compose: docker-compose.yml
regions:
  local: [db]
workload: postgres://postgres:${PGPASSWORD}@db/postgres
disks: 256MiB
environment:
  FSYNC: 'on'
