services:
  app:
    build: ../../apps/node-postgres
    init: true
    volumes: ['./app.cjs:/srv/app.cjs:ro']
    environment:
      DATABASE_URL: postgres://shop:example-password@db/shop
      RECONNECT: ${RECONNECT:-always}
    depends_on:
      db: { condition: service_healthy }

  db:
    build: ../../apps/postgres
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: example-password, POSTGRES_DB: shop }
    healthcheck: { test: [CMD, pg_isready, -U, shop], interval: 2s, start_period: 1m }
