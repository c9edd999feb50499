services:
  db:
    build: ../redis
    command: redis-server --protected-mode no --appendonly yes --appendfsync ${APPENDFSYNC}
    volumes: ['data:/data']

volumes:
  data:
