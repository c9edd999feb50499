# yaml-language-server: $schema=../runbook.schema.json
title: Partition the primary region in one direction
description: The primary region can receive from the other regions but cannot send to them.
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
advice:
  background: >-
    Packets from the primary region to the other regions are dropped, while the reverse direction works. A failover
    must not wait for a reply from the old primary.
  expected: >-
    The other regions miss the primary's heartbeats and fail over. The old primary steps down as soon as it learns of
    its successor.
  if-it-fails: >-
    A slow failover can mean that the other regions waited for the old primary's reply. A split brain means that the
    old primary ignored its successor.
  variations: >-
    `--set "method[1].fault.target=others -> primary"` reverses the direction.
  manual-response:
    - Test both directions of a link. A failed ping does not show which one is broken.
    - >-
      Treat the silent primary as running, because clients may still reach it. Fence it before you promote a standby
      by hand.
