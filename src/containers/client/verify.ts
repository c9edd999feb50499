// Tests a driver before its results are trusted: a written key must be found, and an unwritten key must not.
import { setTimeout } from 'node:timers/promises'
import type { VerifyProblem, VerifyRequest, WrittenKey } from '#schema/load/driver.ts'
import { effectHint } from '#schema/load/effect.ts'
import { isNamedRequest } from '#schema/load/http-template.ts'
import { isSharedWorkload, readTypes, type SharedWorkloadName } from '#schema/load/workload.ts'
import { pollFor } from '#util/wait.ts'
import { newKey } from '#util/keys.ts'
import { Attempt } from './drivers/attempt.ts'
import {
  availabilityCheck,
  type Completion,
  type ConfiguredDriver,
  DriverError,
  type EffectReader,
  type Invocation,
  isShared,
  namedRequest,
  problemOf,
  progressRead,
} from './drivers/driver.ts'

const testValue = 7
/** Too large for 32 bits. */
const amount = 2 ** 50 + 1
/** A write of each workload, and the value that it gives a new key. */
const samples = {
  register: [{ type: 'put', value: amount }, [amount]],
  counter: [{ type: 'increment', value: amount }, amount],
  'or-set': [{ type: 'insert', value: amount }, [amount]],
  bank: [{ type: 'transfer', value: { from: 0, to: 1, amount } }, [-amount, amount, 0, 0]],
} as const

async function verifyShared(
  workload: SharedWorkloadName,
  invoke: (invocation: Invocation) => Promise<Completion>,
  visibleWithinMs: number,
): Promise<void> {
  const [write, expected] = samples[workload]
  const key = `${workload}:${newKey()}`
  const read = { kind: 'read', type: readTypes[workload], key, final: true } as const
  // The driver rejects a malformed value, which is most likely for an unwritten key.
  await invoke(read)
  await invoke({ kind: 'write', key, ...write })
  for (const visibility = new Attempt(visibleWithinMs); ; await setTimeout(100)) {
    const [found, wanted] = [(await invoke(read)).value, expected].map((each) => JSON.stringify(each))
    if (found === wanted) return
    const message = `${read.type} returned ${found} instead of ${wanted} after a test ${write.type}; fix the driver command, or remove ${workload} from its workloads`
    if (visibility.remainingMs === 0) throw new DriverError(message, { cause: 'contract' })
  }
}

/** Consumers may start late, so a missing delivery is not a permanent problem. */
async function verifyQueue(
  driver: ConfiguredDriver,
  written: string,
  invoke: (invocation: Invocation) => Promise<Completion>,
  deadline: Attempt,
): Promise<void> {
  const find = async () => (await driver.deliveries!(deadline.remainingMs)).entries.find(([, key]) => key === written)
  const [position] = (await pollFor(async () => (await find()) ?? null, deadline.remainingMs / 2, 250)) ?? []
  if (position === undefined) throw new Error('no consumer has processed a test message')
  if (Number((await invoke(progressRead)).value) <= position)
    throw new DriverError('`progress` must return the number of keys that `delivered` returns', { cause: 'contract' })
}

function describeTest(invocation: Invocation): string {
  if (invocation.type === 'request' && invocation.name !== 'check') return `the request "${invocation.name}"`
  return `a test ${isShared(invocation) ? invocation.type : invocation.kind}`
}

/** A worker without a health check may start this much later than the app. */
const workerStartMs = 30_000
const backgroundHint = `If a worker stores it later, ${effectHint}`
const readHints = {
  read: 'check that its read returns the key',
  verify: 'check that verify.query returns the key',
  tables: 'no table of a dependency has it. Put {key} in a field that is stored in full, or add "read"',
}

/**
 * Returns a function that resolves with a test write whose effect has appeared. That may be the write of an earlier
 * call, because an effect can take longer than one test.
 */
function createEffectTest(effect: EffectReader) {
  let awaited: { readonly writes: WrittenKey[]; readonly patience: Attempt } | undefined
  return async (write: WrittenKey, deadline: Attempt): Promise<WrittenKey> => {
    awaited ??= { writes: [], patience: new Attempt(effect.withinMs + workerStartMs) }
    const { writes, patience } = awaited
    await effect.backlog()
    writes.push(write)
    const find = async () => writes[(await effect.count(writes)).findLastIndex((count) => count > 0)] ?? null
    const found = await pollFor(find, 0.8 * deadline.remainingMs, 250)
    if (found === null)
      throw new DriverError(
        'the effect of a test write has not appeared; check the worker, and that "effect" returns the key',
        {
          cause: patience.remainingMs === 0 ? 'contract' : 'unavailable',
        },
      )
    awaited = undefined
    const [count] = await effect.count([{ key: newKey(), id: found.id }])
    if (count === 0) return found
    throw new DriverError('"effect" found a key that was never written; make it compare {key}', { cause: 'contract' })
  }
}

/**
 * @param visibleWithinMs how long a write may take to reach the replica that serves reads
 * @param timeLimitMs for the whole test; the harness waits 15 s
 * @param onDeferred called if the first tests do not find their key at once
 */
export function createVerifier(
  driver: ConfiguredDriver,
  { visibleWithinMs = 5000, timeLimitMs = 12_000, onDeferred = (): unknown => null } = {},
  onWritten?: (written: WrittenKey) => void,
): (request?: VerifyRequest) => Promise<VerifyProblem | null> {
  let hasPassed = false
  const testEffect = driver.effect && createEffectTest(driver.effect)

  async function verify(withSetup: boolean): Promise<void> {
    let deadline = new Attempt(timeLimitMs)
    const invoke = async (invocation: Invocation): Promise<Completion> => {
      const result = await driver.invoke(invocation, deadline.remainingMs)
      if (result.outcome === 'ok') return result
      throw new DriverError(`${describeTest(invocation)} failed: ${result.reason}`, result)
    }
    if (withSetup) await driver.setup?.(deadline.remainingMs)
    // The setup of an external system includes an inspection, which has its own time limits.
    if (driver.testData !== undefined) deadline = new Attempt(timeLimitMs)
    for (const name of driver.requests?.filter(isNamedRequest) ?? []) await invoke(namedRequest(name, newKey()))
    if (driver.isAvailabilityOnly && driver.requests === undefined) await invoke(availabilityCheck)
    if (driver.isAvailabilityOnly) return
    // Once the workload has passed, a missing key indicates replication lag or a failover.
    const missing = { cause: hasPassed ? 'unavailable' : 'contract' } as const
    const [fresh, unwritten] = [newKey(), newKey()]
    const ack = await invoke({ kind: 'write', type: 'add', key: fresh, value: testValue, seq: 0 })
    const write = { key: fresh, id: ack.id ?? null }
    if (driver.finalSource && hasPassed && !withSetup) return
    // A health check asks only whether requests succeed. The rule `effect` judges the worker.
    const awaitsOnset = testEffect !== undefined && (withSetup || !hasPassed)
    const isRead = driver.effect?.isRead === true
    const { key: written, id } = isRead && awaitsOnset ? await testEffect(write, deadline) : write
    const has = async (key: string): Promise<boolean> => {
      if (!driver.finalSource) return !(await invoke({ kind: 'read', type: 'contains', key, id })).stale
      return (await driver.finalRead([{ key, id }], deadline.remainingMs)).some(([stored]) => stored === key)
    }
    if (isRead && !awaitsOnset) return void (await has(written))
    const visibility = new Attempt(visibleWithinMs)
    while (!(await has(written))) {
      if (!hasPassed) onDeferred()
      if (visibility.remainingMs === 0)
        throw new DriverError(
          `the workload cannot find a key that it wrote; ${readHints[driver.finalSource ?? 'read']}. ${backgroundHint}`,
          missing,
        )
      await setTimeout(100)
    }
    onWritten?.({ key: written, id })
    if (!isRead && awaitsOnset) await testEffect(write, deadline)
    if (hasPassed) return
    if (await has(unwritten))
      throw new DriverError('the workload found a key that it never wrote; make its read report missing keys', missing)
    const row = (await driver.finalRead([{ key: written, id }], deadline.remainingMs)).find(([key]) => key === written)
    if (row === undefined) {
      onDeferred()
      throw new DriverError(
        `the final read cannot find a written key; check that verify.query returns the keys. ${backgroundHint}`,
        missing,
      )
    }
    if (row[1] !== undefined && row[1] !== String(testValue))
      throw new DriverError('the final read returns a `value` that was not written; correct or omit it', missing)
    if (driver.declaredWorkloads?.includes('queue')) await verifyQueue(driver, written, invoke, deadline)
    const shared = driver.declaredWorkloads?.filter(isSharedWorkload) ?? []
    await Promise.all(shared.map((name) => verifyShared(name, invoke, visibleWithinMs)))
    hasPassed = true
  }

  return ({ withSetup } = { withSetup: true }) => verify(withSetup).then(() => null, problemOf)
}
