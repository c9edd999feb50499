// The leases on a world's locks (src/schema/world/locks.ts). A change of owner is persisted before it is acknowledged.
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import {
  acquireRequest,
  healedNote,
  type Lease,
  type LockName,
  lockNames,
  releaseRequest,
  renewLeaseRequest,
  type StoredLocks,
  storedLocks,
} from '#schema/world/locks.ts'
import { expectShape } from '#util/malformed.ts'
import { repeat } from '#util/repeat.ts'
import { readJson, writeDurably } from './durable.ts'

const maxHealedNotes = 100
const byName = z.object({ name: z.enum(lockNames) })

export function addLockRoutes(server: FastifyInstance, file: string): void {
  let stored = storedLocks.parse(readJson(file) ?? { driver: null, watchdog: null, healed: [] })
  // A restart counts as a renewal, because the owners could not renew while the WAN was down.
  const terms = { driver: { renewals: 1, ageS: 0 }, watchdog: { renewals: 1, ageS: 0 } }
  const revocations = new Map<string, string>()
  // Counting ticks instead of reading a clock keeps leases from aging while the WAN is paused.
  repeat({ everyMs: 1000, unref: true }, () => {
    for (const name of lockNames) terms[name].ageS += 1
  })

  const leaseOf = (name: LockName): Lease | null => stored[name] && { holder: stored[name], ...terms[name] }
  function persist(change: Partial<StoredLocks>): void {
    writeDurably(file, JSON.stringify({ ...stored, ...change }))
    stored = { ...stored, ...change }
  }

  server.get('/locks', () => ({ driver: leaseOf('driver'), watchdog: leaseOf('watchdog') }))
  server.post('/locks/:name/acquire', (request) => {
    const { name } = expectShape(byName, request.params)
    const { holder, replaces } = expectShape(acquireRequest, request.body)
    const current = leaseOf(name)
    if (current === null || (current.holder.id === replaces?.holder.id && current.renewals === replaces.renewals)) {
      persist({ [name]: holder })
      terms[name] = { renewals: 0, ageS: 0 }
    }
    return { lease: leaseOf(name) }
  })
  server.post('/locks/:name/renew', (request) => {
    const { name } = expectShape(byName, request.params)
    const { id } = expectShape(renewLeaseRequest, request.body)
    if (stored[name]?.id === id) terms[name] = { renewals: terms[name].renewals + 1, ageS: 0 }
    return { lease: leaseOf(name), revoked: revocations.get(id) }
  })
  server.post('/locks/:name/release', (request) => {
    const { name } = expectShape(byName, request.params)
    const { id, reason } = expectShape(releaseRequest, request.body)
    if (stored[name]?.id === id) {
      persist({ [name]: null })
      if (reason !== undefined) revocations.set(id, reason)
    }
    return { lease: leaseOf(name) }
  })
  server.post('/healed', (request) => {
    persist({ healed: [...stored.healed, expectShape(healedNote, request.body).sentence].slice(-maxHealedNotes) })
    return { sentences: [] }
  })
  server.post('/healed/taken', () => {
    const sentences = stored.healed
    if (sentences.length > 0) persist({ healed: [] })
    return { sentences }
  })
}
