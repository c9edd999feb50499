services:
  app:
    build:
      context: .
      args:
        POOL: ${POOL:-pool.cjs}
    init: true
    environment:
      DATABASE_URL: postgres://notes:${DB_PASSWORD}@db/notes
    ports: ['127.0.0.1:8080:8080']
    healthcheck:
      test: [CMD, wget, -qO-, 'http://127.0.0.1:8080/health']
      interval: 2s
      start_period: 1m
    depends_on:
      db: { condition: service_healthy }

  db:
    build: ../postgres # stands in for "image: postgres:17"
    environment:
      POSTGRES_USER: notes
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: notes
    healthcheck:
      test: [CMD, pg_isready, -U, notes]
      interval: 2s
      start_period: 1m
