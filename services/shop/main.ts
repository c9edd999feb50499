// The order service's process. Where its database is, the usual variables of Postgres say: PGHOST, PGPORT, PGUSER, PGDATABASE.
import { openPools } from './pools.ts'
import { createShop, warmUp } from './shop.ts'

const { PORT = '8080', PGPORT = '5432', DATABASES = '0' } = process.env

// In a world of several data sets each has a database of its own, and an order service. DATABASES lists how many ports
// further each is: `0,100`.
for (const further of DATABASES.split(',').map(Number)) {
  const shop = createShop(openPools({ port: Number(PGPORT) + further }, warmUp))
  await shop.listen({ host: '0.0.0.0', port: Number(PORT) + further })
}
process.on('SIGTERM', () => process.exit(0))
