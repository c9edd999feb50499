compose: docker-compose.yml
workload: postgres://postgres:${PGPASSWORD}@db/postgres
members: [db]
disks: 256MiB
within: { steady: 70s, resynced: 30s }
environment:
  FSYNC: 'off'
