// What each region uses in steady state under a runbook's load: two readings of the kernel's and the WAN's counters, then the disks.
import { nameOf } from '#chaos/proof/targets.ts'
import { seedOf } from '#drill/conduct.ts'
import { startLoad, stopLoad } from '#drill/load.ts'
import { drillName } from '#measure/record/drill-folder.ts'
import { electorateOf, isArea } from '#protocol/layout.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import { storeNames } from '#protocol/stores.ts'
import type { Counters } from '#protocol/wan.ts'
import { sum } from '#report/distribution.ts'
import { loadOn, planFor } from '#runbook/load-plan.ts'
import { allDone } from '#runtime/all-done.ts'
import { pause } from '#runtime/wait.ts'
import type { ContainerFacts, RunningWorld } from '#world/running-world.ts'
import { storedBytes } from '#world/view/object-stores.ts'
import { byDataSet } from '#world/view/by-data-set.ts'
import { clockNs, linkCounters } from '#world/view/wan-calls.ts'
import type { RegionUse } from './cost.ts'

export interface UseSpans {
  /** Under load, and not counted: processes that have just started still compile and connect. */
  readonly warmUpMs: number
  readonly countedMs: number
}

const usualSpans: UseSpans = { warmUpMs: 6000, countedMs: 10_000 }
/** So long after it is needed the load ends by itself, should this process be killed. */
const spareLoadMs = 60_000
const hourMs = 3_600_000

/** @throws what `work` throws, or a client that does not begin or end; all clients are told to end in any case */
async function underLoad<Value>(
  world: RunningWorld,
  runbook: Runbook,
  durationMs: number,
  work: () => Promise<Value>,
): Promise<Value> {
  const lanes = byDataSet(world).map((view) => ({ view, load: loadOn(runbook, view.dataSet.home) }))
  const name = drillName('cost', new Date())
  const startNs = await clockNs(world)
  try {
    await allDone(
      lanes.map(({ view, load }, place) =>
        startLoad(view, load.from, { ...planFor({ ...runbook, load }, name, seedOf(0, place), startNs), durationMs }),
      ),
    )
    return await work()
  } finally {
    await allDone(lanes.map(({ view, load }) => stopLoad(view, load.from)))
  }
}

interface Counted {
  readonly wallMs: number
  readonly processorMs: number
  readonly anonymousBytes: number
}

async function countedOf(world: RunningWorld, container: ContainerFacts): Promise<Counted> {
  const { wallMs, processorMs, anonymousBytes } = await world.statistics(container)
  if (processorMs === null || anonymousBytes === null)
    throw new Error(`expected Docker to tell processor time and memory of ${nameOf(container)}, saw none`)
  return { wallMs, processorMs, anonymousBytes }
}

/** Growth per hour of a counter. @throws Error if it fell, since what counts was restarted, or no time has passed */
function perHour(what: string, grown: number, spanMs: number): number {
  if (grown >= 0 && spanMs > 0) return (grown / spanMs) * hourMs
  throw new Error(`expected the counters of ${what} to run on, saw a change of ${grown} in ${spanMs} ms`)
}

/** Memory is that at the end of the span. */
async function containerUse(
  world: RunningWorld,
  container: ContainerFacts,
  span: () => Promise<void>,
): Promise<Pick<ContainerFacts, 'site'> & Pick<RegionUse, 'processorSecondsPerHour' | 'memoryBytes'>> {
  const first = await countedOf(world, container)
  await span()
  const last = await countedOf(world, container)
  const usedSeconds = (last.processorMs - first.processorMs) / 1000
  return {
    site: container.site,
    processorSecondsPerHour: perHour(nameOf(container), usedSeconds, last.wallMs - first.wallMs),
    memoryBytes: last.anonymousBytes,
  }
}

/** @returns bytes per hour that a region has sent in the span */
async function wanUse(
  world: RunningWorld,
  span: () => Promise<void>,
): Promise<(region: Region, whither: 'clients' | 'regions') => number> {
  const first = await linkCounters(world)
  await span()
  const last = await linkCounters(world)
  const spanMs = Number(BigInt(last.atNs) - BigInt(first.atNs)) / 1e6
  return (region, whither) => {
    const sent = ({ links }: Counters): number =>
      sum(
        links
          .filter(({ from, to }) => from === region && isArea(world.topology, to) === (whither === 'clients'))
          .map(({ bytes }) => bytes),
      )
    return perHour('the WAN', sent(last) - sent(first), spanMs)
  }
}

/** Blocks in use: Kafka's indexes are long files with holes. */
async function diskBytesOf(world: RunningWorld, store: ContainerFacts): Promise<number> {
  // A file that goes meanwhile makes `du` fail, and its sum is still right.
  const { stdout, stderr } = await world.exec(store, ['du', '-sk', `/var/lib/firedrill/${store.service}`])
  const kib = /^\d+/.exec(stdout)?.[0]
  if (kib === undefined || stderr.includes('Permission denied'))
    throw new Error(`expected the size of the disk of ${nameOf(store)}, saw ${JSON.stringify(stderr.slice(0, 200))}`)
  return Number(kib) * 1024
}

async function storedIn(
  world: RunningWorld,
  region: Region,
  containers: readonly ContainerFacts[],
): Promise<Pick<RegionUse, 'diskBytes' | 'objectBytes' | 'unaskedDisks'>> {
  const stores = containers.filter(
    ({ site, service }) => site === region && service !== 'objects' && storeNames.some((each) => each === service),
  )
  const running = stores.filter(({ state }) => state === 'running')
  return {
    diskBytes: sum(await Promise.all(running.map((store) => diskBytesOf(world, store)))),
    objectBytes: await storedBytes(world, region),
    unaskedDisks: stores.filter((store) => !running.includes(store)).map(({ service }) => service),
  }
}

/**
 * Of each region, and of a witness. Client areas and the WAN stand for what others own.
 * @throws Interrupted, or an Error that says which figure can't be had; the load is ended either way
 */
export async function measureUse(
  world: RunningWorld,
  runbook: Runbook,
  signal: AbortSignal,
  { warmUpMs, countedMs } = usualSpans,
): Promise<RegionUse[]> {
  const regions = electorateOf(world.topology)
  const containers = (await world.containers()).filter(({ site }) => regions.some((region) => region === site))
  const running = containers.filter(({ state }) => state === 'running')
  const span = (): Promise<void> => pause(countedMs, signal)
  const [used, sent] = await underLoad(world, runbook, warmUpMs + countedMs + spareLoadMs, async () => {
    await pause(warmUpMs, signal)
    return Promise.all([Promise.all(running.map((each) => containerUse(world, each, span))), wanUse(world, span)])
  })
  return Promise.all(
    regions.map(async (region) => {
      const own = used.filter(({ site }) => site === region)
      return {
        region,
        isHome: region === world.topology.home,
        processorSecondsPerHour: sum(own.map((each) => each.processorSecondsPerHour)),
        memoryBytes: sum(own.map((each) => each.memoryBytes)),
        toRegionsBytesPerHour: sent(region, 'regions'),
        toClientsBytesPerHour: sent(region, 'clients'),
        // After the span: `du` would count as the container's own work.
        ...(await storedIn(world, region, containers)),
      }
    }),
  )
}
