# yaml-language-server: $schema=../runbook.schema.json
title: Degrade the WAN links
description: Jitter, packet loss and low bandwidth must not cause a failover.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
    within: { steady: 30s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: jitter, kind: link-degrade, target: all, jitter: 0.3, loss: 0.005, reorder: 0.01, wait-out: true }
  - hold: 20s
  - heal: jitter
  - fault:
      {
        id: narrow,
        kind: link-degrade,
        target: primary <-> standby,
        delay: 150ms,
        bandwidth: 2Mbit,
        background: true,
        wait-out: true,
      }
  - hold: 20s
  - heal: narrow
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    All links get jitter, packet loss and reordering. Afterwards, only the link between the primary and one standby
    gets high latency and low bandwidth. Fast failure detection must not mistake either for an outage.
  expected: >-
    Latency rises and a few requests may fail, but there is no failover.
  if-it-fails: >-
    A failover means that the failure detection is too sensitive for this network. On the reference stack, the
    timeline shows which controllers suspected the primary, and after how long.
  variations: >-
    Raise the packet loss, as in `--set "method[1].fault.loss=0.05"`, to find the level that triggers a failover.
  manual-response:
    - Measure the delay and the packet loss of each link, in both directions, to find the affected one.
    - >-
      Do not fail over while the primary serves its clients. A failover does not fix the network, and a lagging
      standby can lack acknowledged writes.
