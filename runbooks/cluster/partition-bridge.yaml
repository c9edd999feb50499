# yaml-language-server: $schema=../runbook.schema.json
title: Partition two regions that both still reach the third
description: A partial partition must not cause a failover.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
    region-count: 3
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: bridge, kind: partition, target: bridge standby }
  - hold: 30s
    expect: { failed: 0 }
    only: reference
  - hold: 30s
    except: reference
  - heal: bridge
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    The primary region and one standby cannot reach each other, but the third region reaches both. One broken link
    must not be mistaken for the loss of a region.
  expected: >-
    There is no failover, because one region is not a majority. Commits reach a quorum through the third region.
    Clients that cannot reach the primary may fail until the heal.
  if-it-fails: >-
    A failover means that the suspicion of one region was enough. Failed requests mean that the request path uses the
    broken link.
  manual-response:
    - Check from every region whether the primary is reachable.
    - >-
      Do not promote the standby that cannot reach the primary. The primary still accepts writes, so that would cause
      a split brain.
    - Send the clients of that region to the primary by another route until the link is repaired.
