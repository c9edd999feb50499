# yaml-language-server: $schema=../runbook.schema.json
# See disk-stall.md.
title: Stall the primary's disk
description: Writes to the primary's disk hang, while its processes keep responding.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    objectives: { rto: 20s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: stall, kind: disk-stall, target: primary }
  - hold: 10s
  - wait-for: { event: steady }
  - hold: 7s
  - heal: stall
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
