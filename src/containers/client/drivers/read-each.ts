// Final reads through a user's app or command, which may report a key as absent or present because it is broken.
import type { WrittenKey } from '#schema/load/driver.ts'
import { pollFor } from '#util/wait.ts'
import { newKey } from '#util/keys.ts'
import { type ConfiguredDriver, type Driver, DriverError, inBatches, type Row } from './driver.ts'

/**
 * Implements a final read by reading each key separately. Before and after that, a self-test verifies that the read
 * finds an existing key and does not find an unwritten one. The timeout applies to each key.
 */
export function readEach(invoke: Driver['invoke']): ConfiguredDriver['finalRead'] {
  let lastFound: WrittenKey | undefined

  async function read({ key, id }: WrittenKey, timeoutMs: number): Promise<Row | null> {
    const result = await invoke({ kind: 'read', type: 'contains', key, id, final: true }, timeoutMs)
    if (result.stale) return null
    if (result.outcome !== 'ok') throw new DriverError(`cannot read ${key}: ${result.reason}`, result)
    lastFound = { key, id }
    return typeof result.value === 'string' ? [key, result.value] : [key]
  }

  /**
   * Returns a key that the read finds. It tries known keys first, because the store may be read-only. If none is found,
   * it writes a new key, which is the only way to tell an empty store from a broken read.
   */
  async function findAnyKey(first: WrittenKey | undefined, timeoutMs: number): Promise<WrittenKey> {
    for (const known of [lastFound, first]) if (known && (await read(known, timeoutMs))) return known
    const key = newKey()
    const {
      outcome,
      reason,
      id = null,
    } = await invoke({ kind: 'write', type: 'add', key, value: 0, seq: 0 }, timeoutMs)
    if (outcome !== 'ok') throw new Error(`the read finds no known key, and a test write failed: ${reason}`)
    if (await pollFor(() => read({ key, id }, timeoutMs), timeoutMs)) return { key, id }
    throw new Error('the read does not find a key that was just written')
  }

  return async (writes, timeoutMs) => {
    const selfTest = async (): Promise<void> => {
      const { id } = await findAnyKey(writes[0], timeoutMs)
      if (await read({ key: newKey(), id }, timeoutMs)) throw new Error('the read finds a key that was never written')
    }
    await selfTest()
    const readAll = (concurrency?: number) => inBatches(writes, (write) => read(write, timeoutMs), concurrency)
    // A small app may reject many concurrent requests.
    const rows = await readAll().catch(() => readAll(2))
    await selfTest()
    return rows.filter((row) => row !== null)
  }
}
