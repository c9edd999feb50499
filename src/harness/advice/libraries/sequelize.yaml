name: Sequelize
databases: [postgres]
wraps: [node-postgres]
recognize:
  errors: ['\bSequelize\w+Error']
  packages: [npm/sequelize]
advice:
  hung:
    set: '`dialectOptions: { query_timeout: 10_000 }`, or more than your slowest query'
    docs: https://sequelize.org/docs/v6/other-topics/dialect-specific-things/
  old-address:
    set: '`dialectOptions: { connectionTimeoutMillis: 3000 }`'
    docs: https://sequelize.org/docs/v6/other-topics/dialect-specific-things/
  read-only:
    set: '`pool: { maxUses: 50 }`, or as many queries as a connection runs in 10 s'
    docs: https://sequelize.org/docs/v6/other-topics/connection-pool/
