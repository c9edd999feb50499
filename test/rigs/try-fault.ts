// One fault in a world: injected, proven, healed, proven healed. Tells what was seen and how long it took.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { FaultExample } from '#chaos/fault-examples.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { handlerOf } from '#chaos/library.ts'
import { linkChanges, readLedger } from '#world/view/wan-calls.ts'
import { missingForHealthy } from '#world/view/conditions.ts'
import { viewWorld } from '#world/view/view-world.ts'
import { faultSpec, type FaultKind } from '#protocol/faults.ts'
import { manualDrill } from '#protocol/wan.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { eventually } from './rig.ts'

/** What they break comes back by itself, maybe before anybody heals. */
const overAtOnce: readonly FaultKind[] = ['process-crash', 'postgres-crash', 'redis-empty']

/** A Kafka that lost its disk is filled again before it is healed. */
const healWithinMs = 120_000

async function timed<Value>(work: Promise<Value>): Promise<readonly [Value, number]> {
  const beganMs = performance.now()
  return [await work, (performance.now() - beganMs) / 1000]
}

/** Resolves once every region of the world does all that a drill wants of it. */
export async function untilHealthy(world: DockerWorld): Promise<void> {
  await eventually('a healthy world', async () => missingForHealthy(await viewWorld(world)).length === 0, 120_000)
}

/**
 * The world may need a while to be healthy again afterwards.
 * @param meanwhile is done before the heal
 * @returns what proved it
 * @throws AssertionError if the fault was counted as healed while it was in force, or has left anything
 */
export async function tryFault(
  world: DockerWorld,
  { kind, words }: FaultExample,
  context: TestContext,
  meanwhile?: () => Promise<unknown>,
): Promise<string> {
  const spec = faultSpec.parse({ ...words, kind, id: 'tried', for: '10m' })
  const [{ entry }, injectSeconds] = await timed(injectFault(world, manualDrill, spec))
  const [proof, proofSeconds] = await timed(
    proveFault(world, entry).catch(async (error: unknown) => {
      await healFault(world, entry)
      throw error
    }),
  )
  const early = overAtOnce.includes(kind)
    ? null
    : await handlerOf(kind)
        .isHealed(world, entry)
        .catch(() => null)
  await meanwhile?.()
  const [healProof, healSeconds] = await timed(healFault(world, entry, healWithinMs))
  context.diagnostic(`injected ${injectSeconds.toFixed(1)} s, proven ${proofSeconds.toFixed(1)} s: ${proof}`)
  context.diagnostic(`healed ${healSeconds.toFixed(1)} s: ${healProof}`)
  assert.equal(early, null, 'counted as healed while it was in force')
  // Healed twice is healed.
  await healFault(world, entry)
  assert.deepEqual([await readLedger(world), await linkChanges(world)], [[], []])
  return proof
}
