# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: How long each steering mode leaves clients on a failed region
runs: 3
topology: multi-writer
set: { topology.steering.health-check.url: /healthz/shallow }
# `wait` is long enough for the slowest client that recovers at all.
variants:
  - { name: glb, set: { topology.steering.mode: glb, topology.steering.eject-after: 5, wait: 10s } }
  - { name: dns, set: { topology.steering.mode: dns, wait: 38s } }
  - { name: anycast, set: { topology.steering.mode: anycast, wait: 10s } }
  - { name: anycast-glb, set: { topology.steering.mode: anycast-glb, topology.steering.eject-after: 5, wait: 10s } }
  - name: dns-mix
    set:
      topology.steering.mode: dns
      topology.steering.populations:
        { obedient: 20, min-ttl: 16, serve-stale: 16, keep-alive: 16, resolve-once: 16, public-resolver: 16 }
      wait: 75s
tables:
  - runbook: runbooks/compare/steering-loss.yaml
    columns: [clients-moved, detection, route-moved, failed-requests, broken-connections]
  - title: By DNS client population
    runbook: runbooks/compare/steering-loss.yaml
    variants: [dns-mix]
    columns:
      [
        clients-obedient,
        clients-min-ttl,
        clients-serve-stale,
        clients-keep-alive,
        clients-resolve-once,
        clients-public-resolver,
      ]
notes:
  - Only the area nearest to the region sends load. Clients have 10 s to leave it; 38 s with dns, and 75 s with dns-mix
  - Failed requests include those at the return of the region
