x-postgres: &postgres
  build: ../postgres
  healthcheck: { test: [CMD, pg_isready], interval: 1s, start_period: 2m }

x-app: &app
  build: { context: ../../apps/sqlalchemy, args: { POOL: fixed/pool.py } }
  init: true
  restart: on-failure
  healthcheck: { test: [CMD, wget, -qO-, 'http://127.0.0.1:8080/health'], interval: 2s, start_period: 1m }

services:
  db:
    <<: *postgres
    environment: { PGPASSWORD: '${PGPASSWORD}' }

  standby-db:
    <<: *postgres
    environment: { PGPASSWORD: '${PGPASSWORD}', PRIMARY: db }
    depends_on:
      db: { condition: service_healthy }

  app:
    <<: *app
    environment: { DATABASE_URL: 'postgresql://postgres:${PGPASSWORD}@db/postgres' }
    depends_on:
      db: { condition: service_healthy }

  spare-app:
    <<: *app
    environment: { DATABASE_URL: 'postgresql://postgres:${PGPASSWORD}@standby-db/postgres' }

  proxy:
    build: ../../pitfalls/redis # stands in for "image: haproxy"
    command: [haproxy, -f, /haproxy.cfg]
    volumes: ['./haproxy.cfg:/haproxy.cfg:ro']
