# yaml-language-server: $schema=../runbook.schema.json
title: Crash the primary's Postgres
description: The postmaster is killed with SIGKILL while its agent keeps running.
topology: { steering: glb }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: crash, kind: process-crash, target: postgres.primary, process: postgres }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 20s
  - heal: crash
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
advice:
  background: >-
    The postmaster in region a is killed with SIGKILL. The container and its agent keep running. This is the fastest
    failover, because detection does not wait for a timeout.
  expected: >-
    The agent reports the crash immediately, and no further confirmation is needed. Another region is promoted.
    Postgres in a restarts as a standby and is then pointed at the new primary.
  if-it-fails: >-
    A long detect phase means that the agent missed the exit, or that its report did not arrive.
  manual-response:
    - Let the agent restart Postgres. A manual restart would race with the failover.
    - >-
      If no region is promoted, check `firedrill logs postgres.a`, and then run `firedrill failover`. With `commit:
      async`, the writes that the promoted standby lacks are lost.
