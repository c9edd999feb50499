x-app: &app
  build: .
  environment: &database
    DATABASE_HOSTS: patroni1,patroni2,patroni3
    PGUSER: postgres
    PGPASSWORD: ${PGPASSWORD}
  networks: [frontend, backend]
  restart: on-failure
  depends_on:
    migrate: { condition: service_completed_successfully }

services:
  app1: *app
  app2: *app
  app3: *app

  migrate:
    build: .
    command: [python3, /app.py, migrate]
    environment: *database
    networks: [backend]
    depends_on:
      patroni1: { condition: service_healthy }
      patroni2: { condition: service_healthy }
      patroni3: { condition: service_healthy }

  patroni1:
    extends: { file: ../patroni/docker-compose.yml, service: patroni1 }
    networks: [backend]
  patroni2:
    extends: { file: ../patroni/docker-compose.yml, service: patroni2 }
    networks: [backend]
  patroni3:
    extends: { file: ../patroni/docker-compose.yml, service: patroni3 }
    networks: [backend]
  etcd1:
    extends: { file: ../patroni/docker-compose.yml, service: etcd1 }
    networks: [backend]
  etcd2:
    extends: { file: ../patroni/docker-compose.yml, service: etcd2 }
    networks: [backend]
  etcd3:
    extends: { file: ../patroni/docker-compose.yml, service: etcd3 }
    networks: [backend]

networks:
  frontend:
  backend:

volumes:
  etcd1:
  etcd2:
  etcd3:
  patroni1:
  patroni2:
  patroni3:
