name: Sequelize
databases: [postgres]
wraps: [node-postgres]
recognize:
  errors: ['\bSequelize\w+Error']
  packages: [npm/sequelize]
advice:
  hung:
    set: '`dialectOptions: { query_timeout: 10_000 }`, or more than your slowest query'
    docs: https://node-postgres.com/apis/client
  old-address:
    set: '`dialectOptions: { connectionTimeoutMillis: 3000 }`'
    docs: https://node-postgres.com/apis/client
  read-only:
    set: '`pool: { maxUses: 50 }`, or as many queries as a connection runs in 10 s'
    docs: https://sequelize.org/api/v7/interfaces/_sequelize_core.index.pooloptions
