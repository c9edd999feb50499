# Adds a background worker to compose.yaml.
services:
  worker:
    build:
      context: .
      args:
        POOL: ${POOL:-pool.py}
    init: true
    command: [python3, /srv/worker.py]
    environment:
      DATABASE_URL: postgresql://notes:${DB_PASSWORD}@db/notes
      RECONNECT: ${RECONNECT:-no}
    depends_on:
      db: { condition: service_healthy }
