name: Prisma
databases: [postgres]
wraps: [node-postgres]
recognize:
  errors: ['PrismaClient\w+Error', 'prisma:error']
  packages: [npm/@prisma/client]
advice:
  hung:
    set: '`query_timeout: 10_000` in `PrismaPg` or, without a driver adapter, `socket_timeout=10` in the URL'
    docs: https://node-postgres.com/apis/client
  old-address:
    set: '`connectionTimeoutMillis: 3000` in `PrismaPg` or, without a driver adapter, `connect_timeout=3` in the URL'
    docs: https://www.prisma.io/docs/orm/v7/prisma-client/setup-and-configuration/databases-connections/connection-pool
  read-only:
    set: '`maxLifetimeSeconds: 10` in `PrismaPg` or, without a driver adapter, `max_connection_lifetime=10` in the URL'
    docs: https://www.prisma.io/docs/orm/v7/prisma-client/setup-and-configuration/databases-connections/connection-pool
