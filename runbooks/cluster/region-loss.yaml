# yaml-language-server: $schema=../runbook.schema.json
title: Lose the primary region
description: The primary region loses network and power at the same time.
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - { hold: 7s, until: recovered }
  - heal: outage
  - wait-for: { event: resynced }
  - action: failback
    optional: true
advice:
  background: >-
    All links of the primary region are cut at once, and its containers are killed. Its disks survive. The drill
    measures the outage for each client area, and checks for lost writes and split brain.
  expected: >-
    The other regions miss the primary's heartbeats and promote a standby, and the clients follow. When the power
    returns, the old primary catches up as a standby. If the stack supports a failback, no request fails during it.
  if-it-fails: >-
    If the RTO is missed, start with the longest phase in the report. A missed `rpo` means that writes were
    acknowledged before they reached the new primary, and the report lists them. A missed `failback-failed` means that
    requests failed during the failback.
  variations: >-
    On the reference stack, try `--set topology.commit=async` or `--set topology.home=b`.
  manual-response:
    - Record when you noticed the outage and who was notified.
    - >-
      If no standby takes over, read the failover manager's log. It may have refused because of a lost quorum or too
      much lag.
    - >-
      Before you promote by hand, make sure that the old primary is off and cannot accept writes when it returns. A
      region that does not answer may only be cut off, and a second primary then causes a split brain.
    - Promote the standby that has the newest data. With asynchronous replication, the writes that it lacks are lost.
    - Fail back with a planned switchover, and only after the old primary has caught up as a standby.
