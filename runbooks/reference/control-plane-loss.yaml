# yaml-language-server: $schema=../runbook.schema.json
title: Lose the whole control plane, then the primary's Postgres
description: All controllers and etcd members are killed under load.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: control-plane, kind: container-kill, target: 'controller.*, etcd.*', background: true, wait-out: true }
  - hold: 15s
    expect: { failed: 0 }
  - fault: { id: postgres, kind: container-kill, target: postgres.home }
  - hold: 10s
    expect: { acked: 0 }
  - heal: control-plane
  - wait-for: { event: failover-complete, within: 60s }
  - wait-for: { event: steady, within: 60s }
  - hold: 10s
  - heal: postgres
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
advice:
  background: >-
    All controllers and etcd members are killed under load, and later Postgres in region a. The control plane is then
    restarted. Postgres in a stays down until service has recovered without it. The drill tests static stability: the
    control plane is needed for changes, not for normal operation. `step 3: failed` counts failed requests while only
    the control plane is down. `step 5: acked` counts writes acknowledged while the primary is down too. Both must be
    0. The RTO starts when Postgres is killed, so it includes the wait for the control plane.
  expected: >-
    At first, clients are unaffected: with `commit: quorum`, neither writes, reads nor load balancer checks depend on
    the control plane. Once the primary is down too, writes stop and reads continue. When the controllers regain a
    quorum, they fail over automatically.
  if-it-fails: >-
    Failures in step 3 mean that the request path depends on a controller or etcd. Acknowledgements in step 5 mean
    that writes were accepted without a quorum. A `failover-complete` timeout means that the controllers did not
    recover from a full restart.
  variations: >-
    `--set 'method[2].hold=5m'` extends the control plane outage.
  manual-response:
    - Do not restart databases while only the control plane is down.
    - >-
      Restart the etcd members with their own disks, and then the controllers. Two of three members suffice. Do not
      restore etcd from an old snapshot, because it would forget the latest epoch.
    - Without an etcd quorum, no standby can be promoted safely. If the primary is down, announce the expected outage.
