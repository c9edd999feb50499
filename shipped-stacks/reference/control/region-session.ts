// A session with one region's Postgres, through the gateway.
import { portsOf } from '#services/shared/reference/data-set.ts'
import type { Region } from '#schema/topology/sites.ts'
import { Session } from '#services/shared/clients/postgres.ts'
import { referenceSecrets } from '#services/shared/reference/config.ts'
import type { DataSetView } from './data-set-view.ts'

export interface RegionSession extends AsyncDisposable {
  readonly session: Session
}

const connectTimeoutMs = 5000

/** Connects as role `firedrill`. @param purpose suffix of `application_name` @throws Error after 5 s without a connection */
export async function openRegionSession(
  { dataSet, world: { gateway, secrets } }: Pick<DataSetView, 'dataSet' | 'world'>,
  region: Region,
  purpose: string,
): Promise<RegionSession> {
  await using open = new AsyncDisposableStack()
  const forward = await gateway.forward(`postgres.${region}`, portsOf(dataSet).postgres)
  open.defer(() => forward.close())
  const session = await Session.open({
    host: '127.0.0.1',
    port: forward.port,
    user: 'firedrill',
    password: referenceSecrets.parse(secrets).postgres,
    database: 'firedrill',
    applicationName: `firedrill-${purpose}`,
    connectTimeoutMs,
  })
  open.defer(() => session.close())
  return Object.assign(open.move(), { session })
}
