services:
  app:
    build: ../node-postgres
    init: true
    user: root
    environment:
      DATABASE_URL: postgres://notes:not-a-real-secret@db/notes
    ports: ['127.0.0.1:8080:8080']
    volumes: ['./app.cjs:/srv/app.cjs', 'data:/data', 'keys:/keys', 'exports:/exports', 'logs:/var/log/app']
    depends_on:
      db: { condition: service_healthy }

  db:
    build: ../postgres # stands in for "image: postgres:17"
    environment: { POSTGRES_USER: notes, POSTGRES_PASSWORD: not-a-real-secret, POSTGRES_DB: notes }
    healthcheck: { test: [CMD, pg_isready, -h, db, -U, notes], interval: 1s, start_period: 1m }

volumes:
  data:
  keys:
  exports:
  logs:
