compose: docker-compose.yml
regions:
  local: [db]
workload: redis://db
disks: 256MiB
environment:
  APPENDFSYNC: 'no'
