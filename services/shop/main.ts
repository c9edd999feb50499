// Entry point of the order service. PGHOST, PGPORT, PGUSER and PGDATABASE locate the database.
// OBJECTS is the host name of the optional object store.
import { addAttachments } from './attachments.ts'
import { openPools } from './pools.ts'
import { createShop, warmUpSql } from './shop.ts'

const { PORT = '8080', PGPORT = '5432', DATABASES = '0', OBJECTS } = process.env

// Each data set has its own database and listener. DATABASES lists their port offsets, such as `0,100`.
for (const portOffset of DATABASES.split(',').map(Number)) {
  const port = Number(PORT) + portOffset
  const pools = openPools({ port: Number(PGPORT) + portOffset }, warmUpSql)
  const shop = createShop(pools)
  if (OBJECTS !== undefined) addAttachments(shop, pools, `http://${OBJECTS}:${port}`)
  await shop.listen({ host: '0.0.0.0', port })
}
process.on('SIGTERM', () => process.exit(0))
