# Needs PATRONICTL_CONFIG_FILE, or a default configuration.
title: Patroni switchover
parameters: { cluster: main, leader: db1, candidate: db2 }
objectives: { rto: 30s, rpo: 0s }
load: { rate: 10/s, reads: 0 }
abort-when: { no-acks-for: 5m }
method:
  - hold: 10s
  - fault:
      id: failover
      kind: command
      inject: patronictl switchover ${cluster} --leader ${leader} --candidate ${candidate} --force
      # patronictl exits with 0 even if a switchover fails, so the last line checks the result.
      heal: |
        patronictl switchover ${cluster} --candidate ${leader} --force || true
        patronictl list ${cluster} --format tsv | grep -w ${leader} | grep -w Leader
  # Waits for the outage to begin, and then to end.
  - wait-for: { event: steady, within: 10m }
  - hold: 30s
  - heal: failover
