services:
  wagtail:
    build: .
    ports: ['127.0.0.1:8000:8000']
    environment:
      DJANGO_SECRET_KEY: not-a-real-key
      DATABASE_URL: postgres://wagtail:not-a-real-secret@db/wagtail
      REDIS_URL: redis://cache
    depends_on:
      db: { condition: service_healthy }

  cache:
    image: firedrill-redis # stands in for "image: redis"
    entrypoint: [redis-server, --save, '', --protected-mode, 'no']

  db:
    build: ../postgres # stands in for "image: postgres:17"
    environment: { POSTGRES_USER: wagtail, POSTGRES_PASSWORD: not-a-real-secret, POSTGRES_DB: wagtail }
    healthcheck: { test: [CMD, pg_isready, -U, wagtail], interval: 2s, start_period: 1m }
