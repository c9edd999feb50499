name: Knex
databases: [postgres]
wraps: [node-postgres]
recognize:
  errors: ['KnexTimeoutError', 'Knex: Timeout']
  packages: [npm/knex]
advice:
  # Knex reuses a connection after the driver's timeout, unless its lifetime has ended.
  hung:
    set: '`query_timeout: 10_000` in `connection`, and `maxConnectionLifetimeMillis: 10_000` in `pool` (Knex 3.3). The timeout must exceed your slowest query'
    docs: https://knexjs.org/guide/#pool
    tested: true
  old-address:
    set: '`connectionTimeoutMillis: 3000` in `connection`'
    docs: https://node-postgres.com/apis/client
    tested: true
  read-only:
    set: '`maxConnectionLifetimeMillis: 10_000` in `pool` (Knex 3.3)'
    docs: https://knexjs.org/guide/#pool
    tested: true
