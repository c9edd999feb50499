services:
  synapse:
    build: { context: ., args: { DOWNLOADER: firedrill-downloader } }
    restart: unless-stopped
    ports: ['127.0.0.1:8008:8008']
    volumes: ['./data:/data']
    depends_on: [db]

  db:
    build: ../postgres # stands in for "image: postgres:17"
    environment: { POSTGRES_USER: synapse, POSTGRES_PASSWORD: not-a-real-secret, POSTGRES_DB: synapse }
    healthcheck: { test: [CMD, pg_isready, -U, synapse], interval: 2s, start_period: 1m }
