services:
  db:
    image: firedrill-redis # stands in for "image: redis:8"
    command: redis-server --protected-mode no --dir /tmp
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 3s
      start_period: 2m
