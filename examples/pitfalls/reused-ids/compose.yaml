services:
  redis1:
    build: ../redis
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0
  redis2:
    build: ../redis
    command: redis-server --protected-mode no --replicaof redis1 6379
  app:
    build: ../redis
    command: python3 /srv/app.py
    volumes: ['./app.py:/srv/app.py:ro']
    environment:
      IDS: ${IDS}
