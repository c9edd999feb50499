# yaml-language-server: $schema=../runbook.schema.json
title: Starve the primary of CPU
description: The primary keeps running, but is too slow to serve requests.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rto: 30s, rpo: 0s, failback-failed: 0 }
    within: { failover-complete: 60s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: starved, kind: cpu-starvation, target: primary, share: 0.01 }
  - wait-for: { event: failover-complete }
    only: reference
  # Another stack may never fail over from a slow primary.
  - hold: 30s
    except: reference
  - hold: 15s
  - heal: starved
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    The primary is limited to 1% of a CPU. It still accepts connections and occasionally responds, so simple health
    checks miss that it is unusable.
  expected: >-
    Writes time out, and a standby is promoted. Detection takes longer than for a region loss. After the heal, the old
    primary becomes a standby.
  if-it-fails: >-
    If there is no failover, occasional successful checks may have reset the failure count. On stacks other than the
    reference stack, the fault lasts 45 s, and an outage that lasts as long cannot meet the RTO.
  manual-response:
    - Judge the primary by its latency and error rate, even if its health checks pass.
    - If it still responds, use a planned switchover, which loses no writes.
    - >-
      Otherwise stop the primary, and confirm that it has stopped. A slow primary still accepts writes, so a promotion
      beside it causes a split brain.
    - Promote the standby that has the newest data. With asynchronous replication, the writes that it lacks are lost.
