x-postgres: &postgres
  build: ../../apps/postgres # stands in for "image: postgres:17"
  command: bash /server.sh
  volumes: ['./server.sh:/server.sh:ro']
  healthcheck: { test: [CMD, pg_isready, -U, notes, -d, postgres], interval: 2s, start_period: 1m }

services:
  app:
    build: .
    init: true
    environment:
      DATABASE_URL: postgres://notes:${DB_PASSWORD}@db/postgres
      REPLICA_URL: postgres://notes:${DB_PASSWORD}@replica/postgres
      FALL_BACK: ${FALL_BACK}
    depends_on:
      replica: { condition: service_healthy }

  db:
    <<: *postgres
    environment: { POSTGRES_PASSWORD: '${DB_PASSWORD}' }

  replica:
    <<: *postgres
    environment: { POSTGRES_PASSWORD: '${DB_PASSWORD}', PRIMARY: db }
    depends_on:
      db: { condition: service_healthy }
