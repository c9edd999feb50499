title: Promote a replica that lags by a second
objectives: { rto: 30s, rpo: 5s }
load: { rate: 30/s }
method:
  - fault: { id: lag, kind: link-degrade, target: redis1 -> redis2, delay: 1s, background: true }
  - hold: 3s
  - fault: { id: outage, kind: power-loss, target: region of primary, permanent: true }
  - exec: { in: redis2, command: redis-cli -e replicaof no one }
  - wait-for: { event: failover-complete }
