# yaml-language-server: $schema=../../../runbooks/runbook.schema.json
# See serializable-reads.md.
title: Read from a partitioned etcd member
description: Serializable reads stay available on the minority side, and return stale values.
load: { workload: register, consistency: serializable, rate: 60/s, reads: 0.5 }
objectives:
  linearizable: false
  anomalies: { stale-reads: '>= 100' }
method:
  - hold: 10s
  - fault: { id: cut, kind: partition, target: region us-east-1 }
  - hold: 30s
    expect: { acked: 0, from: [us-east-1] }
  - heal: cut
  - wait-for: { event: resynced }
  # An etcd member needs about 10 s to catch up, and only reads can show that it has.
  - hold: 15s
  - wait-for: { event: steady }
