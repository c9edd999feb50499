# yaml-language-server: $schema=../../../runbooks/runbook.schema.json
# See ../README.md.
title: Partition one data centre under lightweight transactions
description: The minority refuses requests, the majority continues, and the history is linearizable.
load: { workload: register, consistency: SERIAL, rate: 30/s, reads: 0.5, keys: 120 }
# Transactions that contend for a key can time out without any fault.
steady-state-hypothesis: { success-rate: '>= 80%', p99: '<= 2500ms' }
objectives:
  linearizable: true
  anomalies: { stale-reads: 0 }
method:
  - hold: 10s
  - fault: { id: cut, kind: partition, target: region us-east-1 }
  - parallel:
      - hold: 30s
        expect: { acked: 0, from: [us-east-1] }
      - hold: 30s
        # 5% of their requests.
        expect: { failed: 30, from: [eu-central-1, ap-southeast-2] }
  - heal: cut
  - wait-for: { event: resynced }
  - hold: 5s
  - wait-for: { event: steady }
