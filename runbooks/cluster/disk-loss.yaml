# yaml-language-server: $schema=../runbook.schema.json
# See disk-loss.md.
title: Lose a standby's disks, then the primary's disk
description: Each node restarts with an empty disk and is rebuilt.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { steering: glb, commit: quorum }
    objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: stores, kind: disk-loss, target: 'postgres.standby, etcd.standby', background: true }
    only: reference
  - hold: 10s
    only: reference
    expect: { failed: 0 }
  - heal: stores
    only: reference
  - fault: { id: standby, kind: disk-loss, target: a standby }
    except: reference
  - hold: 10s
    except: reference
  - wait-for: { event: steady }
    except: reference
  - heal: standby
    except: reference
  - wait-for: { event: resynced }
  # Let disk I/O settle: on one machine, the copy slows down every fsync.
  - hold: 10s
  - fault: { id: primary, kind: disk-loss, target: primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - hold: 10s
  - heal: primary
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
