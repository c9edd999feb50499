# Drills each app of examples/clients with its defaults, and with our advice.
title: Which clients survive a failover?
set: { load.rate: 40/s }
vary: { environment.SETTINGS: [defaults, advised] }
variants:
  - name: node-postgres
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: node, environment.CLIENT: node-postgres }
    facts: { version: 8.23.1, database: Postgres }
  - name: knex
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: node, environment.CLIENT: knex }
    facts: { version: 3.3.0, database: Postgres }
  - name: sqlalchemy
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: python, environment.CLIENT: sqlalchemy }
    facts: { version: 2.1.10, database: Postgres }
  - name: django
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: python, environment.CLIENT: django, load.rate: 15/s }
    facts: { version: 6.1.4, database: Postgres }
    note: The load is lower, because Django opens a connection for each request
  - name: psycopg-pool
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: python, environment.CLIENT: psycopg-pool }
    facts: { version: 3.3.4, database: Postgres }
  - name: hikaricp
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: java, environment.CLIENT: hikaricp }
    facts: { version: 7.1.0, database: Postgres }
  - name: pgx
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: go, environment.CLIENT: pgx }
    facts: { version: 5.14.1, database: Postgres }
  - name: active-record
    topology: examples/clients/postgres.yaml
    set: { environment.RUNTIME: ruby, environment.CLIENT: active-record }
    facts: { version: 7.2.2, database: Postgres }
  - name: mysql2
    topology: examples/clients/mysql.yaml
    set: { environment.RUNTIME: node, environment.CLIENT: mysql2 }
    facts: { version: 3.27.0, database: MariaDB }
  - name: go-sql-driver
    topology: examples/clients/mysql.yaml
    set: { environment.RUNTIME: go, environment.CLIENT: go-sql-driver }
    facts: { version: 1.11.0, database: MariaDB }
  - name: ioredis
    topology: examples/clients/redis.yaml
    set: { environment.RUNTIME: node, environment.CLIENT: ioredis }
    facts: { version: 6.2.0, database: Redis }
  - name: node-redis
    topology: examples/clients/redis.yaml
    set: { environment.RUNTIME: node, environment.CLIENT: node-redis }
    facts: { version: 6.4.0, database: Redis }
  - name: redis-py
    topology: examples/clients/redis.yaml
    set: { environment.RUNTIME: python, environment.CLIENT: redis-py }
    facts: { version: 8.2.1, database: Redis }
tables:
  - { runbook: database-failover, columns: [failed-cases] }
