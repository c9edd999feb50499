# yaml-language-server: $schema=../runbook.schema.json
# See region-partition-clients-stay.md.
title: Partition the primary region from the other regions only
description: Clients can still reach the old primary.
tags: [any-stack]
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
