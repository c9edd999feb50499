// Injects and heals one fault, verifies both, and reports the proofs and durations.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { unmetHealthConditions } from '#shipped-stacks/reference/control/conditions.ts'
import { readWorldView } from '#shipped-stacks/reference/control/view-world.ts'
import { manualDrill } from '#schema/world/wan.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import type { FaultExample } from '#test/fixtures/fault-examples.ts'
import { parseFault } from '#chaos/fault-schema.ts'
import { faultOf } from '#chaos/library.ts'
import { isMomentary } from '#chaos/fault.ts'
import { pollUntil } from '#util/wait.ts'

/** A Kafka that lost its disk is filled again before it is healed. */
const healWithinMs = 120_000

async function timed<Value>(work: Promise<Value>): Promise<readonly [Value, number]> {
  const beganMs = performance.now()
  return [await work, (performance.now() - beganMs) / 1000]
}

export async function waitUntilHealthy(world: DockerWorld): Promise<void> {
  const unmet = async () => unmetHealthConditions(await readWorldView(ordersView(asReference(world))))
  assert.deepEqual(await pollUntil(unmet, ({ length }) => length === 0, 120_000, 200), [])
}

/**
 * The world may need a while to be healthy again afterwards.
 * @param meanwhile runs while the fault is active
 * @param holdDowntime replaces the downtime of an emulated failover
 * @returns the proof that the fault was active
 * @throws AssertionError if the active fault is reported as healed, or if the heal leaves anything behind
 */
export async function tryFault(
  world: DockerWorld,
  { kind, options }: FaultExample,
  context: TestContext,
  meanwhile?: () => Promise<unknown>,
  holdDowntime?: () => Promise<unknown>,
): Promise<string> {
  const spec = parseFault({ ...options, kind, id: 'tried', for: '10m' })
  const [{ entry }, injectSeconds] = await timed(
    injectFault(world, manualDrill, spec, { secrets: [], signal: context.signal, holdDowntime }),
  )
  const [proof, proofSeconds] = await timed(
    proveFault(world, entry).catch(async (error: unknown) => {
      await healFault(world, entry)
      throw error
    }),
  )
  const early = isMomentary(faultOf(world.topology, kind))
    ? null
    : await faultOf(world.topology, kind)
        .isHealed(world, entry)
        .catch(() => null)
  await meanwhile?.()
  const [healProof, healSeconds] = await timed(healFault(world, entry, healWithinMs))
  context.diagnostic(`injected ${injectSeconds.toFixed(1)} s, proven ${proofSeconds.toFixed(1)} s: ${proof}`)
  context.diagnostic(`healed ${healSeconds.toFixed(1)} s: ${healProof}`)
  assert.equal(early, null, 'the fault was reported as healed while it was active')
  // Healing is idempotent.
  await healFault(world, entry)
  assert.deepEqual([await world.wan.readLedger(), await world.wan.linkChanges()], [[], []])
  return proof
}
