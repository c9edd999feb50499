// Tests a driver before its results are trusted: a written key must be found, and an unwritten key must not.
import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import type { VerifyProblem, VerifyRequest } from '#protocol/driver.ts'
import { messageOf } from '#runtime/message-of.ts'
import { Attempt } from './drivers/attempt.ts'
import { type Completion, type ConfiguredDriver, DriverError, type Invocation } from './drivers/driver.ts'

/** The harness waits 15 s. */
const timeLimitMs = 12_000

/** @param visibleWithinMs how long a write may take to reach the replica that serves reads */
export function createVerifier(
  driver: ConfiguredDriver,
  visibleWithinMs = 5000,
): (request?: VerifyRequest) => Promise<VerifyProblem | null> {
  let hasPassed = false

  async function verify(deadline: Attempt, withSetup: boolean): Promise<void> {
    const invoke = async (invocation: Invocation): Promise<Completion> => {
      const result = await driver.invoke(invocation, deadline.remainingMs)
      if (result.outcome === 'ok' || result.stale) return result
      throw new DriverError(`a test ${invocation.kind} failed: ${result.reason}`, result)
    }
    // Once the workload has passed, a missing key indicates replication lag or a failover.
    const missing = { cause: hasPassed ? 'unavailable' : 'contract' } as const
    const [written, unwritten] = [`verify-${randomUUID()}`, `verify-${randomUUID()}`]
    if (withSetup) await driver.setup?.(deadline.remainingMs)
    const { id = null } = await invoke({ kind: 'write', type: 'add', key: written, value: 0, seq: 0 })
    const has = async (key: string): Promise<boolean> =>
      !(await invoke({ kind: 'read', type: 'contains', key, id })).stale
    const visibility = new Attempt(visibleWithinMs)
    while (!(await has(written))) {
      if (visibility.remainingMs === 0)
        throw new DriverError(
          'the workload cannot find a key that it wrote; check that its read returns the key',
          missing,
        )
      await setTimeout(100)
    }
    if (hasPassed) return
    if (await has(unwritten))
      throw new DriverError('the workload found a key that it never wrote; make its read report missing keys', missing)
    if (!(await driver.finalRead([{ key: written, id }], deadline.remainingMs)).includes(written))
      throw new DriverError(
        'the final read cannot find a written key; check that verify.query returns the keys',
        missing,
      )
    hasPassed = true
  }

  return ({ withSetup } = { withSetup: true }) =>
    verify(new Attempt(timeLimitMs), withSetup).then(
      () => null,
      (error: unknown) => ({
        cause: (error instanceof DriverError && error.details.cause) || 'unavailable',
        message: messageOf(error),
      }),
    )
}
