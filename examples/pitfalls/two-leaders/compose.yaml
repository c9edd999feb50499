services:
  app: &app
    build: ../../apps/node-postgres
    init: true
    volumes: ['./app.cjs:/srv/app.cjs:ro']
    environment:
      DATABASE_URL: postgres://shop:example-password@db/shop
      STEPS_DOWN: ${STEPS_DOWN:-no}
    depends_on:
      db: { condition: service_healthy }

  mailer1: &mailer
    <<: *app
    volumes: ['./mailer.cjs:/srv/mailer.cjs:ro']
    command: node /srv/mailer.cjs

  mailer2: *mailer

  db:
    build: ../../apps/postgres
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: example-password, POSTGRES_DB: shop }
    healthcheck: { test: [CMD, pg_isready, -U, shop], interval: 2s, start_period: 1m }
