# yaml-language-server: $schema=../runbook.schema.json
title: Switch over to another region and back
description: An operator moves the primary to a standby and back under load.
topology: { steering: glb }
objectives: { rpo: 0s, longest-gap: 1s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - action: { kind: switchover, to: standby }
  - hold: 15s
  - wait-for: { event: resynced, within: 60s }
  - action: failback
  - hold: 10s
advice:
  background: >-
    An operator moves the primary to region b under load, and later back to its home region. No fault is injected. The
    drill measures the write pause of planned maintenance in both directions, and `longest-gap` limits it.
  expected: >-
    New writes are paused briefly while those in flight complete. Region b takes over with every acknowledged write
    and receives the paused writes. No request fails.
  if-it-fails: >-
    If `failback-failed` is above 0, requests were not paused long enough or reached a region that was no longer
    ready.
  manual-response:
    - Announce the change, and then run `firedrill switchover --to b`.
    - >-
      If the switchover is refused, remove the cause that the error names, such as a lagging standby, and try again.
      With `--force` or `failover`, requests can fail, and asynchronous commits can be lost.
