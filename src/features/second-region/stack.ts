// The feature's part of the compose stack. Without a second region, each member behaves like that stack's own.
import type { ComposeWorld } from '#compose/health.ts'
import { reloadDefinition } from '#compose/load/definition.ts'
import { describeNotCovered } from '#compose/not-covered.ts'
import { composeStack, definitionOf } from '#compose/stack.ts'
import { finishStartup, startWorkload } from '#compose/start/readiness.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import type { Stack } from '#extensions/stack.ts'
import type { Service } from '#schema/topology/service.ts'
import type { Region } from '#schema/topology/sites.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import type { ReadyOptions } from '#world/deployment.ts'
import { analyzeRegions } from './analysis.ts'
import { backupWorks } from './backup/rule.ts'
import { observeTransfers } from './inventory/succession.ts'
import { RegionOperator } from './operator/operator.ts'
import { readServingRegions } from './operator/state.ts'
import { planWorks } from './failover/plan-works.ts'
import { writeRecoveryPlan } from './failover/steps.ts'
import { observeTakeover } from './failover/takeover-observer.ts'
import { standbyIdle } from './standby/idle.ts'
import { observeStandby } from './standby/observer.ts'
import { standbyStarts } from './standby/starts.ts'
import { regionA, type SecondRegion } from './topology.ts'

/** The standby is derived from the data of the setup, before the delays are switched on. */
async function waitUntilReady(world: ComposeWorld, options: ReadyOptions): Promise<readonly Region[]> {
  if (world.topology.secondRegion === undefined) return composeStack.waitUntilReady(world, options)
  const starting = startWorkload(world, options)
  // The stores of a snapshot have the data of the setup, and are known to work, so their replicas need not wait for the app.
  if (!options.isFromSnapshot || options.withoutStandby) await starting
  if (options.withoutStandby) return [regionA]
  const listener = { signal: options.signal, report: (text: string) => options.note?.(text) }
  const creating = reloadDefinition(world.topology).then((definition) =>
    new RegionOperator(world, definition, listener).createStandby(starting),
  )
  await settleAllOrThrow([starting, creating])
  const [started, failure] = await Promise.all([starting, creating])
  if (failure !== undefined) options.say?.(`the standby did not start: ${failure.problem}`)
  return finishStartup(world, started, options)
}

/** It names no store, because the inventory accounts for each. */
function describeGapsOfPattern({ pattern, copies }: SecondRegion, services: readonly Service[]): readonly string[] {
  const outside = services
    .filter(({ kind, site }) => kind === 'stack' && site === null)
    .map(({ service }) => service)
    .join(', ')
  const messages: string[] = []
  if (pattern === 'one-writer' && copies.length > 0)
    messages.push(
      'Files are copied only from region a to region b, so those that users store in region b are missing in region a until a failback. Keep them in a store that both regions share.',
    )
  if (outside !== '')
    messages.push(`The drill assumes that the services under \`outside\` survive the loss of region a: ${outside}.`)
  return messages
}

export const stackWithRegions: Pick<Stack, 'name'> & Partial<Stack<ComposeTopology>> = {
  name: composeStack.name,
  describe: (topology) => ({ ...composeStack.describe(topology), lacksCommands: topology.secondRegion === undefined }),
  async prepare(topology, connect) {
    if (topology.secondRegion === undefined) return composeStack.prepare(topology, connect)
    // The import is deferred, because the watchdog and most commands do not need the build tools.
    const { prepareRegions } = await import('./generation/prepare.ts')
    return prepareRegions(await definitionOf(topology), await connect())
  },
  waitUntilReady,
  servingRegions: readServingRegions,
  recoveryPlan: (topology) => topology.secondRegion && writeRecoveryPlan(topology),
  async operate(world, command, listener) {
    await new RegionOperator(world, await reloadDefinition(world.topology), listener).execute(command)
  },
  async completeWorld(world, listener) {
    if (world.topology.secondRegion === undefined) return
    await new RegionOperator(world, await reloadDefinition(world.topology), listener).createStandby()
  },
  observers: [
    { start: observeStandby },
    { start: observeTakeover },
    { start: observeTransfers, preparesWorld: ({ topology }) => topology.hasRealData === true },
  ],
  rules: [backupWorks, planWorks, standbyStarts, standbyIdle],
  analyze: analyzeRegions,
  notCovered: (topology, services) =>
    topology.secondRegion
      ? describeGapsOfPattern(topology.secondRegion, services)
      : describeNotCovered(topology, services),
}
