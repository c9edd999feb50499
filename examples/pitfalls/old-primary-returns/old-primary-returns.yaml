title: Promote a standby by script, and bring the old primary back
objectives: { rto: 30s }
load: { rate: 50/s }
method:
  - hold: 3s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - exec: { in: redis2, command: 'redis-cli replicaof no one && redis-cli -h redis3 replicaof redis2 6379' }
  - wait-for: { event: failover-complete }
  - wait-for: { event: steady }
  - heal: outage
  - hold: 5s
  - wait-for: { event: steady }
