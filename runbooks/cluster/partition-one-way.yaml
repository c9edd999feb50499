# yaml-language-server: $schema=../runbook.schema.json
# See partition-one-way.md.
title: Partition the primary region in one direction
description: The primary region can receive from the other regions but cannot send to them.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
    within: { failover-complete: 45s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: deaf, kind: partition, target: primary -> others }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
    except: reference
  - hold: 20s
  - heal: deaf
  - wait-for: { event: resynced }
  - action: failback
    optional: true
