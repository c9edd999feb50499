# The app. Each topology adds its database from databases/.
services:
  app:
    build:
      context: ./${RUNTIME}
      args:
        CLIENT: ${CLIENT}
        SETTINGS: ${SETTINGS:-defaults}
        DOWNLOADER: firedrill-downloader
    init: true
    environment:
      DB_PASSWORD: ${DB_PASSWORD}
    depends_on:
      db: { condition: service_healthy }
