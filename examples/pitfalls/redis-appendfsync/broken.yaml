compose: docker-compose.yml
regions:
  local: [db]
workload: redis://db
disks: 256MiB
within: { steady: 70s, resynced: 30s }
environment:
  APPENDFSYNC: 'no'
