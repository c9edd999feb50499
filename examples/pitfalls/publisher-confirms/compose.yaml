services:
  app: &app
    build: app
    init: true
    command: node shop.cjs
    volumes: ['./shop.cjs:/srv/shop.cjs:ro']
    environment:
      DATABASE_URL: postgres://shop:example-password@db/shop
      AMQP_URL: amqp://shop:example-password@rabbitmq?heartbeat=2
      CONFIRMS: ${CONFIRMS:-no}
    depends_on:
      db: { condition: service_healthy }
      rabbitmq: { condition: service_healthy }

  worker:
    <<: *app
    command: node shop.cjs worker

  rabbitmq:
    build: rabbitmq # stands in for "image: rabbitmq"
    environment: { RABBITMQ_DEFAULT_USER: shop, RABBITMQ_DEFAULT_PASS: example-password }

  db:
    build: ../../apps/postgres
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: example-password, POSTGRES_DB: shop }
    healthcheck: { test: [CMD, pg_isready, -U, shop], interval: 2s, start_period: 1m }
