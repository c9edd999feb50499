// The order service's process. Where its database is, the usual variables of Postgres say: PGHOST, PGPORT, PGUSER, PGDATABASE.
// OBJECTS names the host of its object store, if it has one.
import { addAttachments } from './attachments.ts'
import { openPools } from './pools.ts'
import { createShop, warmUp } from './shop.ts'

const { PORT = '8080', PGPORT = '5432', DATABASES = '0', OBJECTS } = process.env

// In a world of several data sets each has a database of its own, and an order service. DATABASES lists how many ports
// further each is: `0,100`.
for (const further of DATABASES.split(',').map(Number)) {
  const port = Number(PORT) + further
  const pools = openPools({ port: Number(PGPORT) + further }, warmUp)
  const shop = createShop(pools)
  if (OBJECTS !== undefined) addAttachments(shop, pools, `http://${OBJECTS}:${port}`)
  await shop.listen({ host: '0.0.0.0', port })
}
process.on('SIGTERM', () => process.exit(0))
