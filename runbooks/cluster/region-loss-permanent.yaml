# yaml-language-server: $schema=../runbook.schema.json
title: Lose the primary region permanently
description: The region does not return, so only the writes that reached another region survive.
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: outage, kind: power-loss, target: region of primary, permanent: true }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
advice:
  background: >-
    The primary region loses network and power, and stays down until the final reads are done. In `region-loss`, the
    returning region can bring back writes that only it had. This drill reads the survivors alone, so it measures the
    RPO of a disaster.
  expected: >-
    Another region takes over. With synchronous replication, it has every acknowledged write.
  if-it-fails: >-
    A missed `rpo` means that writes were acknowledged before they reached another region. The multi-writer stack does
    that by design. It can also fail `regions-agree`, because its regions do not relay changes: a write that reached
    only one survivor never reaches the other. With `cold-standby`, `stores-agree` can fail, because the restored
    region's Redis lacks the projections of older orders.
  variations: >-
    On the reference stack, try `--set topology.commit=async`. To drill a stack without a primary, use `--topology
    multi-writer`.
  manual-response:
    - >-
      Make sure that the old primary cannot accept writes if it does return, for example by removing its network
      access.
    - >-
      If no standby has taken over, promote the one with the newest data. With asynchronous replication, the writes
      that it lacks are lost.
    - Take a backup, and add a standby in another region to replace the lost one.
