compose: docker-compose.yml
workload: redis://db
disks: 256MiB
within: { steady: 70s, resynced: 30s }
environment:
  APPENDFSYNC: 'no'
