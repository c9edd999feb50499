services:
  app: &app
    build: .
    init: true
    command: python3 shop.py
    environment:
      DATABASE_URL: postgresql://shop:${DB_PASSWORD}@db/shop
      ACKS_LATE: ${ACKS_LATE:-no}
      RESEND: ${RESEND:-no}
      VISIBILITY_TIMEOUT: ${VISIBILITY_TIMEOUT:-3}
    depends_on:
      db: { condition: service_healthy }
      broker: { condition: service_started }

  worker:
    <<: *app
    command: python3 -m celery --app shop:celery worker --concurrency 8 --without-mingle --without-gossip

  broker:
    build: ../../sentinel # stands in for "image: redis"
    command: redis-server --protected-mode no

  db:
    build: ../postgres # stands in for "image: postgres:17"
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: shop
    healthcheck:
      test: [CMD, pg_isready, -U, shop]
      interval: 2s
      start_period: 1m
