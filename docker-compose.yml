# A world: 3 regions, 3 client areas, one WAN. `./firedrill up` runs such a file; after `./firedrill build` a
# plain `docker compose up` does as well. Site networks are internal: packets leave a site through the WAN only. Host h of site j has the
# last octet 16j+h in every site's own /24 (protocol/layout.ts), and `extra_hosts` gives the names.
# Written by `./firedrill compose`: change world/docker/compose-text.ts, not this file.

# Every container has these settings, so the world's topology can be recovered from any one of them.
x-settings: &settings
  FIREDRILL_WORLD: ${FIREDRILL_WORLD:-default}
  FIREDRILL_REGIONS: ${FIREDRILL_REGIONS:-a,b,c}
  FIREDRILL_AREAS: ${FIREDRILL_AREAS:-na:a,eu:b,ap:c}
  FIREDRILL_WITNESS: ${FIREDRILL_WITNESS:-}
  FIREDRILL_LINKS: ${FIREDRILL_LINKS:-}
  FIREDRILL_HOME: ${FIREDRILL_HOME:-a}
  FIREDRILL_DATA_SETS: ${FIREDRILL_DATA_SETS:-}
  FIREDRILL_REPLICAS: ${FIREDRILL_REPLICAS:-}
  FIREDRILL_STORES: ${FIREDRILL_STORES:-}
  FIREDRILL_APP: ${FIREDRILL_APP:-}
  FIREDRILL_COMMIT: ${FIREDRILL_COMMIT:-quorum}
  FIREDRILL_PATTERN: ${FIREDRILL_PATTERN:-active-passive}
  FIREDRILL_BACKUPS: ${FIREDRILL_BACKUPS:-false}
  FIREDRILL_ATTACHMENTS: ${FIREDRILL_ATTACHMENTS:-false}
  FIREDRILL_FAILOVER_REGION: ${FIREDRILL_FAILOVER_REGION:-most-wal}
  FIREDRILL_STEERING: ${FIREDRILL_STEERING:-glb}
  FIREDRILL_MAX_LOSS_MS: ${FIREDRILL_MAX_LOSS_MS:-5000}
  FIREDRILL_ACCEPT_DATA_LOSS: ${FIREDRILL_ACCEPT_DATA_LOSS:-false}
  FIREDRILL_FENCE_PATH: ${FIREDRILL_FENCE_PATH:-in-band}
  FIREDRILL_STREAM_AHEAD: ${FIREDRILL_STREAM_AHEAD:-true}
  FIREDRILL_DNS_TTL_S: ${FIREDRILL_DNS_TTL_S:-30}
  FIREDRILL_DISK_BYTES: ${FIREDRILL_DISK_BYTES:-0}
  FIREDRILL_NETS: ${FIREDRILL_NET_A:-198.18.0},${FIREDRILL_NET_B:-198.18.1},${FIREDRILL_NET_C:-198.18.2},${FIREDRILL_NET_NA:-198.18.3},${FIREDRILL_NET_EU:-198.18.4},${FIREDRILL_NET_AP:-198.18.5}
  FIREDRILL_LOG_LEVEL: ${FIREDRILL_LOG_LEVEL:-info}
  # Compose passes the proxies in ~/.docker/config.json to containers, but all of a world's traffic is internal.
  NO_PROXY: '*'
  no_proxy: '*'

# Not applied to a user-supplied app.
x-environment: &environment
  <<: *settings
  # Many small processes: young generations of 1 MiB, one allocator arena, few helper threads.
  NODE_OPTIONS: --max-semi-space-size=1 --max-old-space-size=128 --v8-pool-size=1
  UV_THREADPOOL_SIZE: '2'
  MALLOC_ARENA_MAX: '1'

# The clock-skew fault shifts a region's wall clock through libfaketime and this file. The monotonic clock, on which
# all decisions are based, is not affected.
x-clock: &clock
  LD_PRELOAD: /usr/$$LIB/faketime/libfaketime.so.1
  FAKETIME_TIMESTAMP_FILE: /var/lib/firedrill-clock
  FAKETIME_CACHE_DURATION: '1'
  FAKETIME_DONT_FAKE_MONOTONIC: '1'
  FAKETIME_DISABLE_SHM: '1'
  NO_FAKE_STAT: '1'

# The same for Redis, Kafka and etcd, which can't have libfaketime preloaded (docs/decisions/013).
x-late-clock: &late-clock
  <<: *clock
  LD_PRELOAD: /usr/local/lib/clock/late-faketime.so

x-environment-a: &environment-a
  <<: *environment
  FIREDRILL_SITE: 'a'

x-environment-b: &environment-b
  <<: *environment
  FIREDRILL_SITE: 'b'

x-environment-c: &environment-c
  <<: *environment
  FIREDRILL_SITE: 'c'

x-environment-na: &environment-na
  <<: *environment
  FIREDRILL_SITE: 'na'

x-environment-eu: &environment-eu
  <<: *environment
  FIREDRILL_SITE: 'eu'

x-environment-ap: &environment-ap
  <<: *environment
  FIREDRILL_SITE: 'ap'

# Defaults for every container: an init process, no automatic restart, bounded logs, no capabilities except those added
# below, no privilege escalation, and resource limits that only a runaway process reaches.
x-container: &container
  init: true
  restart: 'no'
  stop_grace_period: 2s
  cap_drop: [ALL]
  security_opt: ['no-new-privileges']
  cgroup_parent: '${FIREDRILL_CGROUP_PARENT:-}'
  pids_limit: 512
  mem_limit: 512m
  logging:
    driver: json-file
    options: { max-size: 50m, max-file: '2' }

# The agent runs as root. It starts and signals Postgres, which runs as another user, and manages that user's files.
# NET_ADMIN is needed to tune the route (see below).
x-postgres-capabilities: &postgres-capabilities [CHOWN, DAC_OVERRIDE, FOWNER, KILL, NET_ADMIN, SETGID, SETUID]

# Tuning for WAL streaming over 80 ms links: large initial buffers and no slow start after idle. The agent also raises
# the route's initial congestion window.
x-wal-sysctls: &wal-sysctls
  net.ipv4.tcp_slow_start_after_idle: '0'
  net.ipv4.tcp_no_metrics_save: '1'
  net.ipv4.tcp_rmem: 4096 4194304 8388608
  net.ipv4.tcp_wmem: 4096 1048576 8388608

# Allows binding port 53 without root. This is the default in Docker, but not in every engine.
x-low-ports: &low-ports { net.ipv4.ip_unprivileged_port_start: '0' }

# Node services share one image. They have read-only access to the secrets that the WAN generates on its first start.
x-node: &node
  <<: *container
  image: firedrill-node:${FIREDRILL_TAG:-latest}
  volumes: [secrets:/run/firedrill:ro]

# Labels: failover_role is the designed role of every container, network and volume (docs/reference/failover-roles.md); `./firedrill lint`
# checks it.
x-labels: &labels
  firedrill.world: ${FIREDRILL_WORLD:-default}
  # Random ID that distinguishes this world from earlier ones with the same name.
  firedrill.made: ${FIREDRILL_MADE:-by-compose}

x-labels-a: &labels-a
  <<: *labels
  firedrill.site: 'a'
  failover_role: ${FIREDRILL_ROLE_A:-primary}

x-labels-b: &labels-b
  <<: *labels
  firedrill.site: 'b'
  failover_role: ${FIREDRILL_ROLE_B:-standby}

x-labels-c: &labels-c
  <<: *labels
  firedrill.site: 'c'
  failover_role: ${FIREDRILL_ROLE_C:-standby}

x-labels-na: &labels-na
  <<: *labels
  firedrill.site: 'na'
  failover_role: steering

x-labels-eu: &labels-eu
  <<: *labels
  firedrill.site: 'eu'
  failover_role: steering

x-labels-ap: &labels-ap
  <<: *labels
  firedrill.site: 'ap'
  failover_role: steering

# Names as seen from each site: the own /24, the WAN included.
x-hosts-a: &hosts-a
  - app.a:${FIREDRILL_NET_A:-198.18.0}.1
  - postgres.a:${FIREDRILL_NET_A:-198.18.0}.2
  - redis.a:${FIREDRILL_NET_A:-198.18.0}.3
  - kafka.a:${FIREDRILL_NET_A:-198.18.0}.4
  - etcd.a:${FIREDRILL_NET_A:-198.18.0}.5
  - controller.a:${FIREDRILL_NET_A:-198.18.0}.6
  - bridge.a:${FIREDRILL_NET_A:-198.18.0}.7
  - dns.a:${FIREDRILL_NET_A:-198.18.0}.8
  - gate.a:${FIREDRILL_NET_A:-198.18.0}.9
  - app.b:${FIREDRILL_NET_A:-198.18.0}.17
  - postgres.b:${FIREDRILL_NET_A:-198.18.0}.18
  - redis.b:${FIREDRILL_NET_A:-198.18.0}.19
  - kafka.b:${FIREDRILL_NET_A:-198.18.0}.20
  - etcd.b:${FIREDRILL_NET_A:-198.18.0}.21
  - controller.b:${FIREDRILL_NET_A:-198.18.0}.22
  - bridge.b:${FIREDRILL_NET_A:-198.18.0}.23
  - dns.b:${FIREDRILL_NET_A:-198.18.0}.24
  - gate.b:${FIREDRILL_NET_A:-198.18.0}.25
  - app.c:${FIREDRILL_NET_A:-198.18.0}.33
  - postgres.c:${FIREDRILL_NET_A:-198.18.0}.34
  - redis.c:${FIREDRILL_NET_A:-198.18.0}.35
  - kafka.c:${FIREDRILL_NET_A:-198.18.0}.36
  - etcd.c:${FIREDRILL_NET_A:-198.18.0}.37
  - controller.c:${FIREDRILL_NET_A:-198.18.0}.38
  - bridge.c:${FIREDRILL_NET_A:-198.18.0}.39
  - dns.c:${FIREDRILL_NET_A:-198.18.0}.40
  - gate.c:${FIREDRILL_NET_A:-198.18.0}.41
  - client.na:${FIREDRILL_NET_A:-198.18.0}.49
  - resolver.na:${FIREDRILL_NET_A:-198.18.0}.50
  - glb.na:${FIREDRILL_NET_A:-198.18.0}.51
  - client.eu:${FIREDRILL_NET_A:-198.18.0}.65
  - resolver.eu:${FIREDRILL_NET_A:-198.18.0}.66
  - glb.eu:${FIREDRILL_NET_A:-198.18.0}.67
  - client.ap:${FIREDRILL_NET_A:-198.18.0}.81
  - resolver.ap:${FIREDRILL_NET_A:-198.18.0}.82
  - glb.ap:${FIREDRILL_NET_A:-198.18.0}.83
  - wan:${FIREDRILL_NET_A:-198.18.0}.15

x-hosts-b: &hosts-b
  - app.a:${FIREDRILL_NET_B:-198.18.1}.1
  - postgres.a:${FIREDRILL_NET_B:-198.18.1}.2
  - redis.a:${FIREDRILL_NET_B:-198.18.1}.3
  - kafka.a:${FIREDRILL_NET_B:-198.18.1}.4
  - etcd.a:${FIREDRILL_NET_B:-198.18.1}.5
  - controller.a:${FIREDRILL_NET_B:-198.18.1}.6
  - bridge.a:${FIREDRILL_NET_B:-198.18.1}.7
  - dns.a:${FIREDRILL_NET_B:-198.18.1}.8
  - gate.a:${FIREDRILL_NET_B:-198.18.1}.9
  - app.b:${FIREDRILL_NET_B:-198.18.1}.17
  - postgres.b:${FIREDRILL_NET_B:-198.18.1}.18
  - redis.b:${FIREDRILL_NET_B:-198.18.1}.19
  - kafka.b:${FIREDRILL_NET_B:-198.18.1}.20
  - etcd.b:${FIREDRILL_NET_B:-198.18.1}.21
  - controller.b:${FIREDRILL_NET_B:-198.18.1}.22
  - bridge.b:${FIREDRILL_NET_B:-198.18.1}.23
  - dns.b:${FIREDRILL_NET_B:-198.18.1}.24
  - gate.b:${FIREDRILL_NET_B:-198.18.1}.25
  - app.c:${FIREDRILL_NET_B:-198.18.1}.33
  - postgres.c:${FIREDRILL_NET_B:-198.18.1}.34
  - redis.c:${FIREDRILL_NET_B:-198.18.1}.35
  - kafka.c:${FIREDRILL_NET_B:-198.18.1}.36
  - etcd.c:${FIREDRILL_NET_B:-198.18.1}.37
  - controller.c:${FIREDRILL_NET_B:-198.18.1}.38
  - bridge.c:${FIREDRILL_NET_B:-198.18.1}.39
  - dns.c:${FIREDRILL_NET_B:-198.18.1}.40
  - gate.c:${FIREDRILL_NET_B:-198.18.1}.41
  - client.na:${FIREDRILL_NET_B:-198.18.1}.49
  - resolver.na:${FIREDRILL_NET_B:-198.18.1}.50
  - glb.na:${FIREDRILL_NET_B:-198.18.1}.51
  - client.eu:${FIREDRILL_NET_B:-198.18.1}.65
  - resolver.eu:${FIREDRILL_NET_B:-198.18.1}.66
  - glb.eu:${FIREDRILL_NET_B:-198.18.1}.67
  - client.ap:${FIREDRILL_NET_B:-198.18.1}.81
  - resolver.ap:${FIREDRILL_NET_B:-198.18.1}.82
  - glb.ap:${FIREDRILL_NET_B:-198.18.1}.83
  - wan:${FIREDRILL_NET_B:-198.18.1}.31

x-hosts-c: &hosts-c
  - app.a:${FIREDRILL_NET_C:-198.18.2}.1
  - postgres.a:${FIREDRILL_NET_C:-198.18.2}.2
  - redis.a:${FIREDRILL_NET_C:-198.18.2}.3
  - kafka.a:${FIREDRILL_NET_C:-198.18.2}.4
  - etcd.a:${FIREDRILL_NET_C:-198.18.2}.5
  - controller.a:${FIREDRILL_NET_C:-198.18.2}.6
  - bridge.a:${FIREDRILL_NET_C:-198.18.2}.7
  - dns.a:${FIREDRILL_NET_C:-198.18.2}.8
  - gate.a:${FIREDRILL_NET_C:-198.18.2}.9
  - app.b:${FIREDRILL_NET_C:-198.18.2}.17
  - postgres.b:${FIREDRILL_NET_C:-198.18.2}.18
  - redis.b:${FIREDRILL_NET_C:-198.18.2}.19
  - kafka.b:${FIREDRILL_NET_C:-198.18.2}.20
  - etcd.b:${FIREDRILL_NET_C:-198.18.2}.21
  - controller.b:${FIREDRILL_NET_C:-198.18.2}.22
  - bridge.b:${FIREDRILL_NET_C:-198.18.2}.23
  - dns.b:${FIREDRILL_NET_C:-198.18.2}.24
  - gate.b:${FIREDRILL_NET_C:-198.18.2}.25
  - app.c:${FIREDRILL_NET_C:-198.18.2}.33
  - postgres.c:${FIREDRILL_NET_C:-198.18.2}.34
  - redis.c:${FIREDRILL_NET_C:-198.18.2}.35
  - kafka.c:${FIREDRILL_NET_C:-198.18.2}.36
  - etcd.c:${FIREDRILL_NET_C:-198.18.2}.37
  - controller.c:${FIREDRILL_NET_C:-198.18.2}.38
  - bridge.c:${FIREDRILL_NET_C:-198.18.2}.39
  - dns.c:${FIREDRILL_NET_C:-198.18.2}.40
  - gate.c:${FIREDRILL_NET_C:-198.18.2}.41
  - client.na:${FIREDRILL_NET_C:-198.18.2}.49
  - resolver.na:${FIREDRILL_NET_C:-198.18.2}.50
  - glb.na:${FIREDRILL_NET_C:-198.18.2}.51
  - client.eu:${FIREDRILL_NET_C:-198.18.2}.65
  - resolver.eu:${FIREDRILL_NET_C:-198.18.2}.66
  - glb.eu:${FIREDRILL_NET_C:-198.18.2}.67
  - client.ap:${FIREDRILL_NET_C:-198.18.2}.81
  - resolver.ap:${FIREDRILL_NET_C:-198.18.2}.82
  - glb.ap:${FIREDRILL_NET_C:-198.18.2}.83
  - wan:${FIREDRILL_NET_C:-198.18.2}.47

x-hosts-na: &hosts-na
  - app.a:${FIREDRILL_NET_NA:-198.18.3}.1
  - postgres.a:${FIREDRILL_NET_NA:-198.18.3}.2
  - redis.a:${FIREDRILL_NET_NA:-198.18.3}.3
  - kafka.a:${FIREDRILL_NET_NA:-198.18.3}.4
  - etcd.a:${FIREDRILL_NET_NA:-198.18.3}.5
  - controller.a:${FIREDRILL_NET_NA:-198.18.3}.6
  - bridge.a:${FIREDRILL_NET_NA:-198.18.3}.7
  - dns.a:${FIREDRILL_NET_NA:-198.18.3}.8
  - gate.a:${FIREDRILL_NET_NA:-198.18.3}.9
  - app.b:${FIREDRILL_NET_NA:-198.18.3}.17
  - postgres.b:${FIREDRILL_NET_NA:-198.18.3}.18
  - redis.b:${FIREDRILL_NET_NA:-198.18.3}.19
  - kafka.b:${FIREDRILL_NET_NA:-198.18.3}.20
  - etcd.b:${FIREDRILL_NET_NA:-198.18.3}.21
  - controller.b:${FIREDRILL_NET_NA:-198.18.3}.22
  - bridge.b:${FIREDRILL_NET_NA:-198.18.3}.23
  - dns.b:${FIREDRILL_NET_NA:-198.18.3}.24
  - gate.b:${FIREDRILL_NET_NA:-198.18.3}.25
  - app.c:${FIREDRILL_NET_NA:-198.18.3}.33
  - postgres.c:${FIREDRILL_NET_NA:-198.18.3}.34
  - redis.c:${FIREDRILL_NET_NA:-198.18.3}.35
  - kafka.c:${FIREDRILL_NET_NA:-198.18.3}.36
  - etcd.c:${FIREDRILL_NET_NA:-198.18.3}.37
  - controller.c:${FIREDRILL_NET_NA:-198.18.3}.38
  - bridge.c:${FIREDRILL_NET_NA:-198.18.3}.39
  - dns.c:${FIREDRILL_NET_NA:-198.18.3}.40
  - gate.c:${FIREDRILL_NET_NA:-198.18.3}.41
  - client.na:${FIREDRILL_NET_NA:-198.18.3}.49
  - resolver.na:${FIREDRILL_NET_NA:-198.18.3}.50
  - glb.na:${FIREDRILL_NET_NA:-198.18.3}.51
  - client.eu:${FIREDRILL_NET_NA:-198.18.3}.65
  - resolver.eu:${FIREDRILL_NET_NA:-198.18.3}.66
  - glb.eu:${FIREDRILL_NET_NA:-198.18.3}.67
  - client.ap:${FIREDRILL_NET_NA:-198.18.3}.81
  - resolver.ap:${FIREDRILL_NET_NA:-198.18.3}.82
  - glb.ap:${FIREDRILL_NET_NA:-198.18.3}.83
  - wan:${FIREDRILL_NET_NA:-198.18.3}.63

x-hosts-eu: &hosts-eu
  - app.a:${FIREDRILL_NET_EU:-198.18.4}.1
  - postgres.a:${FIREDRILL_NET_EU:-198.18.4}.2
  - redis.a:${FIREDRILL_NET_EU:-198.18.4}.3
  - kafka.a:${FIREDRILL_NET_EU:-198.18.4}.4
  - etcd.a:${FIREDRILL_NET_EU:-198.18.4}.5
  - controller.a:${FIREDRILL_NET_EU:-198.18.4}.6
  - bridge.a:${FIREDRILL_NET_EU:-198.18.4}.7
  - dns.a:${FIREDRILL_NET_EU:-198.18.4}.8
  - gate.a:${FIREDRILL_NET_EU:-198.18.4}.9
  - app.b:${FIREDRILL_NET_EU:-198.18.4}.17
  - postgres.b:${FIREDRILL_NET_EU:-198.18.4}.18
  - redis.b:${FIREDRILL_NET_EU:-198.18.4}.19
  - kafka.b:${FIREDRILL_NET_EU:-198.18.4}.20
  - etcd.b:${FIREDRILL_NET_EU:-198.18.4}.21
  - controller.b:${FIREDRILL_NET_EU:-198.18.4}.22
  - bridge.b:${FIREDRILL_NET_EU:-198.18.4}.23
  - dns.b:${FIREDRILL_NET_EU:-198.18.4}.24
  - gate.b:${FIREDRILL_NET_EU:-198.18.4}.25
  - app.c:${FIREDRILL_NET_EU:-198.18.4}.33
  - postgres.c:${FIREDRILL_NET_EU:-198.18.4}.34
  - redis.c:${FIREDRILL_NET_EU:-198.18.4}.35
  - kafka.c:${FIREDRILL_NET_EU:-198.18.4}.36
  - etcd.c:${FIREDRILL_NET_EU:-198.18.4}.37
  - controller.c:${FIREDRILL_NET_EU:-198.18.4}.38
  - bridge.c:${FIREDRILL_NET_EU:-198.18.4}.39
  - dns.c:${FIREDRILL_NET_EU:-198.18.4}.40
  - gate.c:${FIREDRILL_NET_EU:-198.18.4}.41
  - client.na:${FIREDRILL_NET_EU:-198.18.4}.49
  - resolver.na:${FIREDRILL_NET_EU:-198.18.4}.50
  - glb.na:${FIREDRILL_NET_EU:-198.18.4}.51
  - client.eu:${FIREDRILL_NET_EU:-198.18.4}.65
  - resolver.eu:${FIREDRILL_NET_EU:-198.18.4}.66
  - glb.eu:${FIREDRILL_NET_EU:-198.18.4}.67
  - client.ap:${FIREDRILL_NET_EU:-198.18.4}.81
  - resolver.ap:${FIREDRILL_NET_EU:-198.18.4}.82
  - glb.ap:${FIREDRILL_NET_EU:-198.18.4}.83
  - wan:${FIREDRILL_NET_EU:-198.18.4}.79

x-hosts-ap: &hosts-ap
  - app.a:${FIREDRILL_NET_AP:-198.18.5}.1
  - postgres.a:${FIREDRILL_NET_AP:-198.18.5}.2
  - redis.a:${FIREDRILL_NET_AP:-198.18.5}.3
  - kafka.a:${FIREDRILL_NET_AP:-198.18.5}.4
  - etcd.a:${FIREDRILL_NET_AP:-198.18.5}.5
  - controller.a:${FIREDRILL_NET_AP:-198.18.5}.6
  - bridge.a:${FIREDRILL_NET_AP:-198.18.5}.7
  - dns.a:${FIREDRILL_NET_AP:-198.18.5}.8
  - gate.a:${FIREDRILL_NET_AP:-198.18.5}.9
  - app.b:${FIREDRILL_NET_AP:-198.18.5}.17
  - postgres.b:${FIREDRILL_NET_AP:-198.18.5}.18
  - redis.b:${FIREDRILL_NET_AP:-198.18.5}.19
  - kafka.b:${FIREDRILL_NET_AP:-198.18.5}.20
  - etcd.b:${FIREDRILL_NET_AP:-198.18.5}.21
  - controller.b:${FIREDRILL_NET_AP:-198.18.5}.22
  - bridge.b:${FIREDRILL_NET_AP:-198.18.5}.23
  - dns.b:${FIREDRILL_NET_AP:-198.18.5}.24
  - gate.b:${FIREDRILL_NET_AP:-198.18.5}.25
  - app.c:${FIREDRILL_NET_AP:-198.18.5}.33
  - postgres.c:${FIREDRILL_NET_AP:-198.18.5}.34
  - redis.c:${FIREDRILL_NET_AP:-198.18.5}.35
  - kafka.c:${FIREDRILL_NET_AP:-198.18.5}.36
  - etcd.c:${FIREDRILL_NET_AP:-198.18.5}.37
  - controller.c:${FIREDRILL_NET_AP:-198.18.5}.38
  - bridge.c:${FIREDRILL_NET_AP:-198.18.5}.39
  - dns.c:${FIREDRILL_NET_AP:-198.18.5}.40
  - gate.c:${FIREDRILL_NET_AP:-198.18.5}.41
  - client.na:${FIREDRILL_NET_AP:-198.18.5}.49
  - resolver.na:${FIREDRILL_NET_AP:-198.18.5}.50
  - glb.na:${FIREDRILL_NET_AP:-198.18.5}.51
  - client.eu:${FIREDRILL_NET_AP:-198.18.5}.65
  - resolver.eu:${FIREDRILL_NET_AP:-198.18.5}.66
  - glb.eu:${FIREDRILL_NET_AP:-198.18.5}.67
  - client.ap:${FIREDRILL_NET_AP:-198.18.5}.81
  - resolver.ap:${FIREDRILL_NET_AP:-198.18.5}.82
  - glb.ap:${FIREDRILL_NET_AP:-198.18.5}.83
  - wan:${FIREDRILL_NET_AP:-198.18.5}.95

services:
  # ---- region a
  app-a:
    <<: *container
    image: firedrill-node:${FIREDRILL_TAG:-latest}
    command: [node, --max-semi-space-size=4, services/shop/main.ts]
    environment:
      <<: [*environment-a, *clock]
      DATABASES: '0'
      PORT: '8080'
      PGHOST: postgres.a
      PGPORT: '5432'
      PGUSER: app
      PGDATABASE: firedrill
    labels: { <<: *labels-a, firedrill.service: app }
    cpu_shares: 2048
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:01'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.1' } }

  gate-a:
    <<: *node
    command: [node, --max-semi-space-size=4, services/gate/main.ts]
    environment: { <<: [*environment-a, *clock] }
    labels: { <<: *labels-a, firedrill.service: gate }
    cpu_shares: 8192
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:09'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.9' } }

  postgres-a:
    <<: *container
    image: firedrill-postgres:${FIREDRILL_TAG:-latest}
    stop_grace_period: 5s
    shm_size: 128m
    mem_limit: 2048m
    cap_add: *postgres-capabilities
    sysctls: *wal-sysctls
    environment: { <<: [*environment-a, *clock] }
    labels: { <<: *labels-a, firedrill.service: postgres }
    cpu_shares: 4096
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:02'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.2' } }
    volumes: [secrets:/run/firedrill:ro, postgres-a:/var/lib/firedrill/postgres]

  redis-a:
    <<: *container
    image: firedrill-redis:${FIREDRILL_TAG:-latest}
    environment: { <<: [*environment-a, *late-clock] }
    labels: { <<: *labels-a, firedrill.service: redis }
    cpu_shares: 2048
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:03'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.3' } }
    volumes: [redis-a:/var/lib/firedrill/redis]

  kafka-a:
    <<: *container
    image: firedrill-kafka:${FIREDRILL_TAG:-latest}
    mem_limit: 1024m
    environment: { <<: [*environment-a, *late-clock] }
    labels: { <<: *labels-a, firedrill.service: kafka }
    cpu_shares: 512
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:04'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.4' } }
    volumes: [kafka-a:/var/lib/firedrill/kafka]

  etcd-a:
    <<: *container
    image: firedrill-etcd:${FIREDRILL_TAG:-latest}
    environment: { <<: [*environment-a, *late-clock], FIREDRILL_ETCD: '${FIREDRILL_ETCD:-new}' }
    labels: { <<: *labels-a, firedrill.service: etcd, failover_role: quorum-member }
    cpu_shares: 4096
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:05'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.5' } }
    volumes: [etcd-a:/var/lib/firedrill/etcd]

  controller-a:
    <<: *node
    command: [node, orchestrator/controller/main.ts]
    environment: { <<: [*environment-a, *clock] }
    labels: { <<: *labels-a, firedrill.service: controller, failover_role: arbiter }
    cpu_shares: 4096
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:06'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.6' } }

  bridge-a:
    <<: *node
    command: [node, services/bridge/main.ts]
    environment: { <<: [*environment-a, *clock] }
    labels: { <<: *labels-a, firedrill.service: bridge }
    cpu_shares: 512
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:07'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.7' } }

  dns-a:
    <<: *node
    command: [node, services/dns/main.ts]
    sysctls: *low-ports
    environment: { <<: [*environment-a, *clock] }
    labels: { <<: *labels-a, firedrill.service: dns, failover_role: steering }
    cpu_shares: 2048
    extra_hosts: *hosts-a
    mac_address: '02:fd:00:00:00:08'
    networks: { site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.8' } }

  # ---- region b
  app-b:
    <<: *container
    image: firedrill-node:${FIREDRILL_TAG:-latest}
    command: [node, --max-semi-space-size=4, services/shop/main.ts]
    environment:
      <<: [*environment-b, *clock]
      DATABASES: '0'
      PORT: '8080'
      PGHOST: postgres.b
      PGPORT: '5432'
      PGUSER: app
      PGDATABASE: firedrill
    labels: { <<: *labels-b, firedrill.service: app }
    cpu_shares: 2048
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:11'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.17' } }

  gate-b:
    <<: *node
    command: [node, --max-semi-space-size=4, services/gate/main.ts]
    environment: { <<: [*environment-b, *clock] }
    labels: { <<: *labels-b, firedrill.service: gate }
    cpu_shares: 8192
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:19'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.25' } }

  postgres-b:
    <<: *container
    image: firedrill-postgres:${FIREDRILL_TAG:-latest}
    stop_grace_period: 5s
    shm_size: 128m
    mem_limit: 2048m
    cap_add: *postgres-capabilities
    sysctls: *wal-sysctls
    environment: { <<: [*environment-b, *clock] }
    labels: { <<: *labels-b, firedrill.service: postgres }
    cpu_shares: 4096
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:12'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.18' } }
    volumes: [secrets:/run/firedrill:ro, postgres-b:/var/lib/firedrill/postgres]

  redis-b:
    <<: *container
    image: firedrill-redis:${FIREDRILL_TAG:-latest}
    environment: { <<: [*environment-b, *late-clock] }
    labels: { <<: *labels-b, firedrill.service: redis }
    cpu_shares: 2048
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:13'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.19' } }
    volumes: [redis-b:/var/lib/firedrill/redis]

  kafka-b:
    <<: *container
    image: firedrill-kafka:${FIREDRILL_TAG:-latest}
    mem_limit: 1024m
    environment: { <<: [*environment-b, *late-clock] }
    labels: { <<: *labels-b, firedrill.service: kafka }
    cpu_shares: 512
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:14'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.20' } }
    volumes: [kafka-b:/var/lib/firedrill/kafka]

  etcd-b:
    <<: *container
    image: firedrill-etcd:${FIREDRILL_TAG:-latest}
    environment: { <<: [*environment-b, *late-clock], FIREDRILL_ETCD: '${FIREDRILL_ETCD:-new}' }
    labels: { <<: *labels-b, firedrill.service: etcd, failover_role: quorum-member }
    cpu_shares: 4096
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:15'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.21' } }
    volumes: [etcd-b:/var/lib/firedrill/etcd]

  controller-b:
    <<: *node
    command: [node, orchestrator/controller/main.ts]
    environment: { <<: [*environment-b, *clock] }
    labels: { <<: *labels-b, firedrill.service: controller, failover_role: arbiter }
    cpu_shares: 4096
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:16'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.22' } }

  bridge-b:
    <<: *node
    command: [node, services/bridge/main.ts]
    environment: { <<: [*environment-b, *clock] }
    labels: { <<: *labels-b, firedrill.service: bridge }
    cpu_shares: 512
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:17'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.23' } }

  dns-b:
    <<: *node
    command: [node, services/dns/main.ts]
    sysctls: *low-ports
    environment: { <<: [*environment-b, *clock] }
    labels: { <<: *labels-b, firedrill.service: dns, failover_role: steering }
    cpu_shares: 2048
    extra_hosts: *hosts-b
    mac_address: '02:fd:00:00:00:18'
    networks: { site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.24' } }

  # ---- region c
  app-c:
    <<: *container
    image: firedrill-node:${FIREDRILL_TAG:-latest}
    command: [node, --max-semi-space-size=4, services/shop/main.ts]
    environment:
      <<: [*environment-c, *clock]
      DATABASES: '0'
      PORT: '8080'
      PGHOST: postgres.c
      PGPORT: '5432'
      PGUSER: app
      PGDATABASE: firedrill
    labels: { <<: *labels-c, firedrill.service: app }
    cpu_shares: 2048
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:21'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.33' } }

  gate-c:
    <<: *node
    command: [node, --max-semi-space-size=4, services/gate/main.ts]
    environment: { <<: [*environment-c, *clock] }
    labels: { <<: *labels-c, firedrill.service: gate }
    cpu_shares: 8192
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:29'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.41' } }

  postgres-c:
    <<: *container
    image: firedrill-postgres:${FIREDRILL_TAG:-latest}
    stop_grace_period: 5s
    shm_size: 128m
    mem_limit: 2048m
    cap_add: *postgres-capabilities
    sysctls: *wal-sysctls
    environment: { <<: [*environment-c, *clock] }
    labels: { <<: *labels-c, firedrill.service: postgres }
    cpu_shares: 4096
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:22'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.34' } }
    volumes: [secrets:/run/firedrill:ro, postgres-c:/var/lib/firedrill/postgres]

  redis-c:
    <<: *container
    image: firedrill-redis:${FIREDRILL_TAG:-latest}
    environment: { <<: [*environment-c, *late-clock] }
    labels: { <<: *labels-c, firedrill.service: redis }
    cpu_shares: 2048
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:23'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.35' } }
    volumes: [redis-c:/var/lib/firedrill/redis]

  kafka-c:
    <<: *container
    image: firedrill-kafka:${FIREDRILL_TAG:-latest}
    mem_limit: 1024m
    environment: { <<: [*environment-c, *late-clock] }
    labels: { <<: *labels-c, firedrill.service: kafka }
    cpu_shares: 512
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:24'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.36' } }
    volumes: [kafka-c:/var/lib/firedrill/kafka]

  etcd-c:
    <<: *container
    image: firedrill-etcd:${FIREDRILL_TAG:-latest}
    environment: { <<: [*environment-c, *late-clock], FIREDRILL_ETCD: '${FIREDRILL_ETCD:-new}' }
    labels: { <<: *labels-c, firedrill.service: etcd, failover_role: quorum-member }
    cpu_shares: 4096
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:25'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.37' } }
    volumes: [etcd-c:/var/lib/firedrill/etcd]

  controller-c:
    <<: *node
    command: [node, orchestrator/controller/main.ts]
    environment: { <<: [*environment-c, *clock] }
    labels: { <<: *labels-c, firedrill.service: controller, failover_role: arbiter }
    cpu_shares: 4096
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:26'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.38' } }

  bridge-c:
    <<: *node
    command: [node, services/bridge/main.ts]
    environment: { <<: [*environment-c, *clock] }
    labels: { <<: *labels-c, firedrill.service: bridge }
    cpu_shares: 512
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:27'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.39' } }

  dns-c:
    <<: *node
    command: [node, services/dns/main.ts]
    sysctls: *low-ports
    environment: { <<: [*environment-c, *clock] }
    labels: { <<: *labels-c, firedrill.service: dns, failover_role: steering }
    cpu_shares: 2048
    extra_hosts: *hosts-c
    mac_address: '02:fd:00:00:00:28'
    networks: { site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.40' } }

  # ---- client area na
  client-na:
    <<: *node
    command: [node, services/client/main.ts]
    mem_limit: 1g
    environment: { <<: *environment-na }
    labels: { <<: *labels-na, firedrill.service: client, failover_role: client }
    cpu_shares: 4096
    extra_hosts: *hosts-na
    mac_address: '02:fd:00:00:00:31'
    networks: { site-na: { ipv4_address: '${FIREDRILL_NET_NA:-198.18.3}.49' } }

  resolver-na:
    <<: *container
    image: firedrill-resolver:${FIREDRILL_TAG:-latest}
    sysctls: *low-ports
    environment: { <<: *environment-na }
    labels: { <<: *labels-na, firedrill.service: resolver }
    cpu_shares: 4096
    extra_hosts: *hosts-na
    mac_address: '02:fd:00:00:00:32'
    networks: { site-na: { ipv4_address: '${FIREDRILL_NET_NA:-198.18.3}.50' } }

  glb-na:
    <<: *container
    image: firedrill-glb:${FIREDRILL_TAG:-latest}
    environment: { <<: *environment-na }
    labels: { <<: *labels-na, firedrill.service: glb }
    cpu_shares: 4096
    extra_hosts: *hosts-na
    mac_address: '02:fd:00:00:00:33'
    networks: { site-na: { ipv4_address: '${FIREDRILL_NET_NA:-198.18.3}.51' } }

  # ---- client area eu
  client-eu:
    <<: *node
    command: [node, services/client/main.ts]
    mem_limit: 1g
    environment: { <<: *environment-eu }
    labels: { <<: *labels-eu, firedrill.service: client, failover_role: client }
    cpu_shares: 4096
    extra_hosts: *hosts-eu
    mac_address: '02:fd:00:00:00:41'
    networks: { site-eu: { ipv4_address: '${FIREDRILL_NET_EU:-198.18.4}.65' } }

  resolver-eu:
    <<: *container
    image: firedrill-resolver:${FIREDRILL_TAG:-latest}
    sysctls: *low-ports
    environment: { <<: *environment-eu }
    labels: { <<: *labels-eu, firedrill.service: resolver }
    cpu_shares: 4096
    extra_hosts: *hosts-eu
    mac_address: '02:fd:00:00:00:42'
    networks: { site-eu: { ipv4_address: '${FIREDRILL_NET_EU:-198.18.4}.66' } }

  glb-eu:
    <<: *container
    image: firedrill-glb:${FIREDRILL_TAG:-latest}
    environment: { <<: *environment-eu }
    labels: { <<: *labels-eu, firedrill.service: glb }
    cpu_shares: 4096
    extra_hosts: *hosts-eu
    mac_address: '02:fd:00:00:00:43'
    networks: { site-eu: { ipv4_address: '${FIREDRILL_NET_EU:-198.18.4}.67' } }

  # ---- client area ap
  client-ap:
    <<: *node
    command: [node, services/client/main.ts]
    mem_limit: 1g
    environment: { <<: *environment-ap }
    labels: { <<: *labels-ap, firedrill.service: client, failover_role: client }
    cpu_shares: 4096
    extra_hosts: *hosts-ap
    mac_address: '02:fd:00:00:00:51'
    networks: { site-ap: { ipv4_address: '${FIREDRILL_NET_AP:-198.18.5}.81' } }

  resolver-ap:
    <<: *container
    image: firedrill-resolver:${FIREDRILL_TAG:-latest}
    sysctls: *low-ports
    environment: { <<: *environment-ap }
    labels: { <<: *labels-ap, firedrill.service: resolver }
    cpu_shares: 4096
    extra_hosts: *hosts-ap
    mac_address: '02:fd:00:00:00:52'
    networks: { site-ap: { ipv4_address: '${FIREDRILL_NET_AP:-198.18.5}.82' } }

  glb-ap:
    <<: *container
    image: firedrill-glb:${FIREDRILL_TAG:-latest}
    environment: { <<: *environment-ap }
    labels: { <<: *labels-ap, firedrill.service: glb }
    cpu_shares: 4096
    extra_hosts: *hosts-ap
    mac_address: '02:fd:00:00:00:53'
    networks: { site-ap: { ipv4_address: '${FIREDRILL_NET_AP:-198.18.5}.83' } }

  # ---- the WAN: router, fence device, clock, ledger of faults, and (on the published port) the gateway
  wan:
    <<: *node
    command: [node, services/wan/main.ts]
    cpu_shares: 8192
    mem_limit: 512m
    # Root for its tunnel, routes and addresses; DAC_OVERRIDE to fill the small disk of a Postgres (fault disk-full); NET_RAW for gratuitous ARP.
    user: root
    cap_add: [DAC_OVERRIDE, NET_ADMIN, NET_RAW]
    devices: ['/dev/net/tun:/dev/net/tun']
    sysctls: { net.ipv4.ip_forward: '1', net.ipv4.conf.all.proxy_arp: '1' }
    environment: { <<: *environment }
    labels: { <<: *labels, firedrill.service: wan, failover_role: wan }
    ports: ['${FIREDRILL_PUBLISH:-127.0.0.1}:${FIREDRILL_PORT:-}:7000']
    volumes: [secrets:/run/firedrill, wan:/var/lib/firedrill/wan]
    networks:
      oob: { priority: 1000 }
      site-a: { ipv4_address: '${FIREDRILL_NET_A:-198.18.0}.15' }
      site-b: { ipv4_address: '${FIREDRILL_NET_B:-198.18.1}.31' }
      site-c: { ipv4_address: '${FIREDRILL_NET_C:-198.18.2}.47' }
      site-na: { ipv4_address: '${FIREDRILL_NET_NA:-198.18.3}.63' }
      site-eu: { ipv4_address: '${FIREDRILL_NET_EU:-198.18.4}.79' }
      site-ap: { ipv4_address: '${FIREDRILL_NET_AP:-198.18.5}.95' }

# The host has no address on site networks, so its other users cannot reach Redis, etcd or Kafka (docs/decisions/003-no-address-in-a-site.md).
x-unreached: &unreached { com.docker.network.bridge.inhibit_ipv4: 'true' }

networks:
  # Out-of-band network. Only the WAN is attached.
  oob:
    labels: { <<: *labels, failover_role: wan }
    ipam: { config: [{ subnet: '${FIREDRILL_NET_OOB:-198.18.6}.0/24' }] }
  site-a:
    internal: true
    driver_opts: *unreached
    labels: { <<: *labels-a }
    ipam: { config: [{ subnet: '${FIREDRILL_NET_A:-198.18.0}.0/24', gateway: '${FIREDRILL_NET_A:-198.18.0}.14' }] }
  site-b:
    internal: true
    driver_opts: *unreached
    labels: { <<: *labels-b }
    ipam: { config: [{ subnet: '${FIREDRILL_NET_B:-198.18.1}.0/24', gateway: '${FIREDRILL_NET_B:-198.18.1}.30' }] }
  site-c:
    internal: true
    driver_opts: *unreached
    labels: { <<: *labels-c }
    ipam: { config: [{ subnet: '${FIREDRILL_NET_C:-198.18.2}.0/24', gateway: '${FIREDRILL_NET_C:-198.18.2}.46' }] }
  site-na:
    internal: true
    driver_opts: *unreached
    labels: { <<: *labels-na, failover_role: client }
    ipam: { config: [{ subnet: '${FIREDRILL_NET_NA:-198.18.3}.0/24', gateway: '${FIREDRILL_NET_NA:-198.18.3}.62' }] }
  site-eu:
    internal: true
    driver_opts: *unreached
    labels: { <<: *labels-eu, failover_role: client }
    ipam: { config: [{ subnet: '${FIREDRILL_NET_EU:-198.18.4}.0/24', gateway: '${FIREDRILL_NET_EU:-198.18.4}.78' }] }
  site-ap:
    internal: true
    driver_opts: *unreached
    labels: { <<: *labels-ap, failover_role: client }
    ipam: { config: [{ subnet: '${FIREDRILL_NET_AP:-198.18.5}.0/24', gateway: '${FIREDRILL_NET_AP:-198.18.5}.94' }] }

volumes:
  secrets: { labels: { <<: *labels, failover_role: wan } }
  wan: { labels: { <<: *labels, failover_role: wan } }
  postgres-a: { labels: { <<: *labels-a } }
  kafka-a: { labels: { <<: *labels-a } }
  redis-a: { labels: { <<: *labels-a } }
  postgres-b: { labels: { <<: *labels-b } }
  kafka-b: { labels: { <<: *labels-b } }
  redis-b: { labels: { <<: *labels-b } }
  postgres-c: { labels: { <<: *labels-c } }
  kafka-c: { labels: { <<: *labels-c } }
  redis-c: { labels: { <<: *labels-c } }
  etcd-a: { labels: { <<: *labels-a, failover_role: quorum-member } }
  etcd-b: { labels: { <<: *labels-b, failover_role: quorum-member } }
  etcd-c: { labels: { <<: *labels-c, failover_role: quorum-member } }
