services:
  app:
    environment:
      DATABASE_URL: postgresql://notes:${DB_PASSWORD}@db/notes
  db:
    build: ../apps/postgres # stands in for "image: postgres:17"
    environment:
      POSTGRES_USER: notes
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: notes
    healthcheck:
      test: [CMD, pg_isready, -U, notes]
      interval: 3s
      start_period: 2m
