# Three Redis servers. An entry adds Sentinels, proxies and apps with COMPOSE_PROFILES, and sets the variables.
services:
  redis1: &redis
    build: .
    hostname: redis1
    volumes: [/data]
    command: sh /start-redis.sh ${REDIS_OPTIONS:-}
    environment:
      ASK_PEERS_AT_START: ${ASK_PEERS_AT_START:-no}
      WAIT_IF_EMPTY: ${WAIT_IF_EMPTY:-no}
  redis2: { <<: *redis, hostname: redis2 }
  redis3: { <<: *redis, hostname: redis3 }

  sentinel1: &sentinel
    profiles: [sentinel]
    build: .
    command: redis-server sentinel.conf --sentinel down-after-milliseconds mymaster ${DOWN_AFTER:-4000}
    depends_on: [redis1, redis2, redis3]
  sentinel2: *sentinel
  sentinel3: *sentinel

  haproxy1: &haproxy
    profiles: [haproxy]
    build: .
    command: haproxy -f /haproxy.cfg
    depends_on: [redis1, redis2, redis3]
    environment:
      PRIMARY_PATTERN: ${PRIMARY_PATTERN:-role:master}
      SHUTDOWN_SESSIONS: ${SHUTDOWN_SESSIONS:-yes}
  haproxy2: *haproxy
  haproxy3: *haproxy

  app1: &app
    profiles: [app]
    build: .
    command: python3 /app.py
    environment: &app-environment
      FIND_PRIMARY: ${FIND_PRIMARY:-proxy}
      PROXY: haproxy1
  app2: { <<: *app, environment: { <<: *app-environment, PROXY: haproxy2 } }
  app3: { <<: *app, environment: { <<: *app-environment, PROXY: haproxy3 } }
