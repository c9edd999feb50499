# yaml-language-server: $schema=../runbook.schema.json
# See disk-full.md.
title: Fill the primary's disk
description: The primary runs out of disk space.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { steering: glb, commit: quorum }
    objectives: { rto: 20s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: full, kind: disk-full, target: primary }
  - wait-for: { event: failover-complete, within: 60s }
    only: reference
  # A database keeps working until it has used the space that it had already allocated.
  - hold: 30s
  - wait-for: { event: steady }
  - heal: full
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
