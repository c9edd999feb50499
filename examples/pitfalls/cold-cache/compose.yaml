services:
  app:
    build: .
    init: true
    command: node /srv/app.cjs
    environment:
      DATABASE_URL: postgres://shop:${DB_PASSWORD}@db/shop
      SHARE_MISSES: ${SHARE_MISSES:-no}
    depends_on:
      db: { condition: service_healthy }
      cache: { condition: service_started }

  cache:
    build: . # stands in for "image: redis"
    command: [redis-server, --protected-mode, 'no', --save, '']

  db:
    build: ../../apps/postgres # stands in for "image: postgres:17"
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: shop
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1, -U, shop], interval: 2s, start_period: 1m }
