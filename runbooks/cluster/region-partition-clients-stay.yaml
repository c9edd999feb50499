# yaml-language-server: $schema=../runbook.schema.json
title: Partition the primary region from the other regions only
description: Clients can still reach the old primary.
objectives: { from-topology: true }
stacks:
  reference:
    objectives: { rto: 8s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: cut, kind: partition, target: region of primary, clients: stay }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
    except: reference
  - hold: 20s
  - heal: cut
  - wait-for: { event: resynced }
  - action: failback
    optional: true
advice:
  background: >-
    The primary region loses its links to the other regions, but all clients can still reach it. The drill measures
    how quickly clients leave a region that appears healthy.
  expected: >-
    Another region is promoted. The old primary stops reporting that it is ready for writes, so the clients move to
    the new one. That takes longer than in `region-partition`.
  if-it-fails: >-
    If the old primary acknowledged a write after the new one took over, the stack has a split brain. If clients stay
    with the old primary, its health check does not test whether it can commit.
  manual-response:
    - Ask each member for its role, from both sides of the partition.
    - >-
      If a standby has taken over, stop the old primary or remove it from the load balancers, and copy its data before
      it rejoins.
    - If none has, do not promote one while clients can write to the old primary, because that causes a split brain.
