# yaml-language-server: $schema=../runbook.schema.json
title: Lose a standby region
description: A standby region loses network and power, and then recovers.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: outage, kind: power-loss, target: region of a standby }
  - hold: 20s
  - wait-for: { event: steady }
    except: reference
  - heal: outage
  - wait-for: { event: resynced }
advice:
  background: >-
    A standby region loses network and power, while the primary keeps running.
  expected: >-
    Writes continue, and reads move to another region. Only the requests that were in flight to the standby fail. When
    the standby returns, it catches up or is rebuilt.
  if-it-fails: >-
    Check for an unnecessary failover, for writes that waited for the lost standby, and for data that it still lacks
    at the end.
  manual-response:
    - Verify that the remaining standby is streaming. With quorum commits, one more failure would stop all writes.
    - Watch the primary's disk, because it may keep its log for the lost standby.
    - Postpone maintenance until the standby has recovered.
