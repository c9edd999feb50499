// The first commit of an epoch records the epoch number and proves that a quorum follows the new primary.
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'
import type { Region } from '#schema/topology/sites.ts'
import { Session } from '#services/shared/clients/postgres.ts'
import { pause } from '#util/wait.ts'
import type { Cluster } from './paths.ts'
import { localTarget } from './postgres-server.ts'

/**
 * Retries until a quorum confirms the commit or, without synchronous standbys, until it is on the local disk.
 * A commit that returns with a warning may be unreplicated and does not count.
 * @throws the abort reason of `signal`
 */
export async function commitEpoch(
  cluster: Cluster,
  epoch: number,
  region: Region,
  appPassword: string,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    signal.throwIfAborted()
    try {
      if (await tryOnce(cluster, epoch, region, appPassword, signal)) return
    } catch {
      await pause(20)
    }
  }
}

async function tryOnce(
  cluster: Cluster,
  epoch: number,
  region: Region,
  appPassword: string,
  signal: AbortSignal,
): Promise<boolean> {
  const session = await Session.open(localTarget(cluster, 'agent-first-commit'))
  const close = (): void => session.close()
  signal.addEventListener('abort', close)
  try {
    const known = await session.query(`SELECT rolpassword FROM pg_authid WHERE rolname = 'firedrill'`)
    // The world's secrets may have been regenerated since the cluster was created.
    const isSet = isVerifierOf(known.rows[0]?.['rolpassword'], appPassword)
    const password = isSet ? '' : `ALTER ROLE firedrill PASSWORD ${literal(appPassword)};`
    // A single query message runs as one transaction. DO UPDATE ensures that a retry also writes and waits for a quorum.
    const answer = await session.query(
      `SET synchronous_commit = on; INSERT INTO firedrill.epoch (epoch, region) VALUES (${epoch}, ${literal(region)})
       ON CONFLICT (epoch) DO UPDATE SET taken_at = now(); ${password}`,
    )
    return !answer.unconfirmed
  } finally {
    signal.removeEventListener('abort', close)
    session.close()
  }
}

/** Postgres stores passwords as `SCRAM-SHA-256$iterations:salt$StoredKey:ServerKey` (RFC 5802, 3). */
function isVerifierOf(verifier: unknown, password: string): boolean {
  const parts = /^SCRAM-SHA-256\$(\d+):([^$]+)\$([^:]+):/.exec(String(verifier))
  if (parts === null) return false
  const [, iterations, salt = '', storedKey] = parts
  const salted = pbkdf2Sync(password, Buffer.from(salt, 'base64'), Number(iterations), 32, 'sha256')
  const clientKey = createHmac('sha256', salted).update('Client Key').digest()
  return createHash('sha256').update(clientKey).digest('base64') === storedKey
}

function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}
