services:
  app: &app
    build: .
    init: true
    command: sh -c 'python3 shop.py && exec gunicorn --preload --workers 4 --bind :8080 shop'
    environment:
      DB_PASSWORD: ${DB_PASSWORD}
      TIMEOUTS: ${TIMEOUTS:-no}
    depends_on:
      db: { condition: service_healthy }
      cache: { condition: service_started }
      broker: { condition: service_started }

  worker:
    <<: *app
    command: python3 -m celery --app shop:celery worker --concurrency 1 --loglevel warning

  rates:
    build: .
    init: true
    command: python3 rates.py

  cache: &redis
    build: . # stands in for "image: redis"
    command: redis-server --protected-mode no --dir /tmp
  broker: *redis

  db:
    build: ../postgres # stands in for "image: postgres:17"
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: shop
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1, -U, shop], interval: 2s, start_period: 1m }
