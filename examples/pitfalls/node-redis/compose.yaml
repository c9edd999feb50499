services:
  app:
    build: .
    init: true
    command: node /srv/app.cjs
    environment:
      MAX_RECONNECTS: ${MAX_RECONNECTS:-Infinity}
      RELOAD_SCRIPT: ${RELOAD_SCRIPT:-yes}
    depends_on:
      redis: { condition: service_healthy }

  redis:
    build: .
    command: redis-server --protected-mode no --appendonly ${APPENDONLY:-no}
    healthcheck: { test: [CMD, redis-cli, ping], interval: 1s }
