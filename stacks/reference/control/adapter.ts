// Implements the harness's interfaces for a running reference world.
import { z } from 'zod'
import type { DrillSupport, OperatorCommand } from '#harness/drill/stack-support.ts'
import type { DataSetAdapter, Member, Roles } from '#harness/stack.ts'
import { type AgentStatus, type ExportedTail, exportedTail } from '#services/shared/reference/agent.ts'
import { portsOf } from '#services/shared/reference/data-set.ts'
import { lsnToBigInt } from '#services/shared/reference/epoch.ts'
import { serviceInstances } from '#services/shared/reference/hosts.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Sample } from '#protocol/sample.ts'
import type { Region } from '#protocol/sites.ts'
import { includesTarget } from '#protocol/service.ts'
import { steeringProblems, waitForSteering } from '#world/steering/agents.ts'
import { loadForHome } from '../home-load.ts'
import { describeCapacityShortages } from '../validation/capacity.ts'
import { readWorldCapacity } from './capacity.ts'
import {
  acceptsWrites,
  currentEpoch,
  currentPrimary,
  unmetFreshWorldConditions,
  unmetHealthConditions,
} from './conditions.ts'
import { type DataSetView, dataSetViews, type ReferenceWorld } from './data-set-view.ts'
import { explainRedundancy, movePrimaries, selectDataSetsToMove } from './moves.ts'
import { queryAgent } from './query-status.ts'
import { servingRegions } from './readiness.ts'
import { hasStandbySize } from './sizes.ts'
import { resetWorld } from './step-home.ts'
import { readControllersView, readWorldView } from './view-world.ts'

const queryTimeoutMs = 3000

export const referenceDrillSupport: DrillSupport<ReferenceTopology> = {
  // `postgres` is the agent. Bridges and object stores are omitted: they run at low priority by design.
  timedServices: ['controller', 'postgres', 'gate'],
  async reset(world, note, signal) {
    await resetWorld(world, note, signal)
    await waitForSteering(world, await servingRegions(world), { isNew: false, note, signal })
  },
  // A new world begins at full size.
  needsInitialReset: hasStandbySize,
  capacityShortfalls: async (world, runbook) => describeCapacityShortages(await readWorldCapacity(world), runbook),
  sendCommand: async (world, command, watcher) =>
    movePrimaries(await selectDataSetsToMove(viewsFor(world, command), command), command, watcher),
  explainRedundancy: (world, command) => explainRedundancy(viewsFor(world, command), command),
}

function viewsFor(world: ReferenceWorld, command: OperatorCommand): readonly DataSetView[] {
  return dataSetViews(world).filter(({ dataSet: { name } }) => name === (command.dataSet ?? name))
}

export function dataSetAdapters(world: ReferenceWorld): readonly [DataSetAdapter, ...DataSetAdapter[]] {
  const [first, ...others] = dataSetViews(world)
  return [adapterFor(first), ...others.map(adapterFor)]
}

function adapterFor(view: DataSetView): DataSetAdapter {
  const { world, dataSet, topology } = view
  const port = portsOf(dataSet).control
  // The object stores serve all data sets on the port of the first.
  const stores = dataSet.place === 0 ? ['objects'] : []
  return {
    name: dataSet.name,
    topology,
    clientPort: port,
    eventSources: serviceInstances(topology, ['controller', 'postgres', ...stores]).map(({ service, site }) => ({
      host: `${service}.${site}`,
      port,
      isRequired: service === 'controller',
    })),
    loadOf: (runbook) => loadForHome({ ...runbook, topology: world.topology }, dataSet.home),
    async problems({ atHome }) {
      const snapshot = await readWorldView(view)
      const unmet = atHome ? unmetFreshWorldConditions(snapshot, topology.home) : unmetHealthConditions(snapshot)
      return unmet.length > 0 ? unmet : steeringProblems(world, await servingRegions(world))
    },
    async epoch() {
      const record = currentEpoch(await readControllersView(view))
      return record && { epoch: record.epoch, region: record.primary, isActive: record.state === 'active' }
    },
    async writability() {
      const snapshot = await readWorldView(view)
      const primary = currentPrimary(snapshot)
      const others =
        primary !== null && dataSet.replicas.some((each) => each !== primary && snapshot.readyForWrites[each])
      return { primary: acceptsWrites(snapshot), others }
    },
    roles: () => readRoles(view),
    sampleNodes: (timeoutMs) => readNodes(view, dataSet.replicas, timeoutMs),
    watchExports: () => watchExports(view),
    // The stores' client libraries are slow to load.
    beginDrill: async () => (await import('./final-state.ts')).prepareFinalReads(view),
    async findWrites(regions, writes) {
      const nodes = await readNodes(
        view,
        dataSet.replicas.filter((site) => regions.includes(site)),
        queryTimeoutMs,
      )
      const primary = regions.find((region) => nodes[region]?.role === 'primary')
      if (primary === undefined) throw new Error('no surviving region is primary')
      await using postgres = new (await import('../final-reads/region-postgres.ts')).RegionPostgres(view, primary)
      const text = 'SELECT idempotency_key AS key FROM orders WHERE id = ANY($1::uuid[])'
      return (await postgres.query(text, [writes.map(({ id }) => id)])).map(({ key }) => String(key))
    },
  }
}

function nodeOf({ state, position, following, streaming, epochCommitted }: AgentStatus): Sample['nodes'][Region] {
  return {
    role: state === 'primary' ? state : state === 'standby' || state === 'promoting' ? 'standby' : 'down',
    state,
    ...(position && { epoch: position.epoch, position: Number(lsnToBigInt(position.lsn)) }),
    ...(following === null ? {} : { following }),
    streaming,
    epochCommitted,
  }
}

async function readNodes(view: DataSetView, regions: readonly Region[], timeoutMs: number): Promise<Sample['nodes']> {
  const nodes = regions.map(async (region) => {
    const status = await queryAgent(view, region, timeoutMs).catch(() => null)
    return status === null ? [] : [[region, nodeOf(status)] as const]
  })
  return Object.fromEntries((await Promise.all(nodes)).flat())
}

/** A primary of a superseded epoch cannot commit, so it is reported as down. */
async function readRoles(view: DataSetView): Promise<Roles> {
  const members = view.dataSet.replicas.map((site) => ({ site, service: 'postgres' }))
  // A request to a stopped container would delay the next fault until it times out.
  const stopped = (await view.world.containers().catch(() => [])).filter(({ state }) => state !== 'running')
  const running = members.filter((each) => !includesTarget(stopped, each)).map(({ site }) => site)
  const nodes = await readNodes(view, running, queryTimeoutMs)
  const epoch = Math.max(0, ...Object.values(nodes).map((node) => (node.role === 'primary' ? (node.epoch ?? 0) : 0)))
  const roleIn = (site: Region): Member['role'] => {
    const { role = 'down', epoch: own = 0 } = nodes[site] ?? {}
    return role === 'primary' && own < epoch ? 'down' : role
  }
  return { members: members.map((each) => ({ ...each, role: roleIn(each.site) })), ...(epoch === 0 ? {} : { epoch }) }
}

/** Exports are the WAL tails that rewinds have discarded. Skips unresponsive agents. */
function watchExports({ control, dataSet }: DataSetView): () => Promise<readonly ExportedTail[]> {
  const get = <Shape extends z.ZodType>(region: Region, path: string, reply: Shape): Promise<z.infer<Shape> | null> =>
    control(`postgres.${region}`, { method: 'GET', path, reply, timeoutMs: queryTimeoutMs }).catch(() => null)
  const list = async (region: Region): Promise<readonly string[]> =>
    (await get(region, '/exports', z.object({ exports: z.array(z.string()) })))?.exports ?? []
  const earlier = dataSet.replicas.map(list)
  const readNew = async (region: Region, index: number): Promise<readonly (ExportedTail | null)[]> => {
    const old = new Set(await earlier[index])
    const names = (await list(region)).filter((name) => !old.has(name))
    return Array.fromAsync(names, (name) => get(region, `/exports/${encodeURIComponent(name)}`, exportedTail))
  }
  return async () => {
    const tails = (await Promise.all(dataSet.replicas.map(readNew))).flat()
    return tails.filter((each) => each !== null).toSorted((left, right) => (left.name < right.name ? -1 : 1))
  }
}
