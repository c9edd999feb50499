import { Client } from 'pg'
import { referenceSecrets } from '#services/shared/reference/config.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { openWorld } from './open-world.ts'

/** Returns the subset of `ids` stored in a region's Postgres. Independent of the drill's own final reads. */
export async function findStoredOrders(
  world: string,
  ids: readonly string[],
  region: string,
): Promise<readonly string[]> {
  await using opened = await openWorld(world)
  const forward = await opened.gateway.forward(`postgres.${region}`, servicePorts.postgres)
  const client = new Client({
    host: '127.0.0.1',
    port: forward.port,
    user: 'firedrill',
    password: referenceSecrets.parse(opened.secrets).postgres,
    database: 'firedrill',
  })
  try {
    await client.connect()
    const { rows } = await client.query<{ id: string }>('SELECT id FROM orders WHERE id = ANY ($1)', [ids])
    return rows.map(({ id }) => id)
  } finally {
    await client.end()
    await forward.close()
  }
}
