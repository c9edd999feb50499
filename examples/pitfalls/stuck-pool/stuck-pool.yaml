title: Switch the primary over behind a proxy
objectives: { rto: 10s }
load: { rate: 50/s }
method:
  - hold: 3s
  - exec: { in: redis1, command: redis-cli -e failover }
  - hold: 15s
