services:
  gitea:
    build: .
    init: true
    ports: ['127.0.0.1:3000:3000']
    depends_on:
      db: { condition: service_healthy }

  cache: &redis
    image: firedrill-redis # stands in for "image: redis"
    entrypoint: [redis-server, --save, '', --protected-mode, 'no']
  sessions: *redis
  queue: *redis

  db:
    build: ../postgres # stands in for "image: postgres:17"
    environment: { POSTGRES_USER: gitea, POSTGRES_PASSWORD: not-a-real-secret, POSTGRES_DB: gitea }
    healthcheck: { test: [CMD, pg_isready, -U, gitea], interval: 2s, start_period: 1m }
