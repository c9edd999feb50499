# yaml-language-server: $schema=../runbook.schema.json
title: Fill the primary's disk
description: The primary runs out of disk space.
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
advice:
  background: >-
    The primary's volumes are filled completely, while all containers keep running. A restart cannot fix this failure.
  expected: >-
    If the primary can no longer write its log, a standby takes over. Once space is available, the old primary rejoins
    as a standby.
  if-it-fails: >-
    If there is no failover, check whether the failover manager is still waiting for the database to restart. If the
    old primary does not rejoin, look for a file that was truncated while the disk was full.
  manual-response:
    - Enlarge the volume if you can, because that deletes nothing.
    - >-
      Otherwise find the cause of the growth, and delete only files that the database does not need, such as old text
      logs. Never delete write-ahead log files or binary logs by hand.
    - >-
      Before you restart the database, check whether a standby has taken over. If so, start the old primary only as a
      standby.
