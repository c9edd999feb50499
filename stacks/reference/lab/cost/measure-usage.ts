// Measures each region's steady-state resource usage from two readings of the kernel and WAN counters, plus disk sizes.
import { isReference } from '#protocol/reference/topology.ts'
import { targetName, type ContainerFacts, type RunningWorld } from '#world/running-world.ts'
import { dataSetSeed } from '#harness/drill/conduct.ts'
import { startLoad, stopLoad } from '#harness/drill/load.ts'
import { readUsage } from '#test/bench/usage.ts'
import { drillName } from '#harness/measure/record/drill-folder.ts'
import { electorateOf, isRemoteArea } from '#protocol/layout.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import { storeNames } from '#protocol/reference/stores.ts'
import type { Counters } from '#protocol/wan.ts'
import { sum } from '#harness/report/distribution.ts'
import { createLoadPlan } from '#harness/runbook/load-plan.ts'
import { dataSetsIn } from '#harness/stack.ts'
import { settleAllOrThrow } from '#runtime/all-done.ts'
import { pause } from '#runtime/wait.ts'
import { storedBytes } from '#stacks/reference/control/object-stores.ts'
import { asReference } from '#stacks/reference/control/data-set-view.ts'
import { clockNs, linkCounters } from '#world/wan-calls.ts'
import type { RegionUsage } from './cost.ts'

export interface UsagePeriods {
  /** Not measured, because new processes are still compiling code and opening connections. */
  readonly warmUpMs: number
  readonly countedMs: number
}

const defaultPeriods: UsagePeriods = { warmUpMs: 6000, countedMs: 10_000 }
/** Margin after which the load stops automatically, in case this process is killed. */
const spareLoadMs = 60_000
const hourMs = 3_600_000

/** Runs `work` under load, and always stops the load. @throws Error if `work` fails or a client cannot start or stop */
async function underLoad<Value>(
  world: RunningWorld,
  runbook: Runbook,
  durationMs: number,
  work: () => Promise<Value>,
): Promise<Value> {
  const lanes = dataSetsIn(world).map((dataSet) => ({
    port: dataSet.clientPort,
    load: dataSet.loadOf?.(runbook) ?? runbook.load,
  }))
  const name = drillName('cost', new Date())
  const startNs = await clockNs(world)
  try {
    await settleAllOrThrow(
      lanes.map(({ port, load }, place) =>
        startLoad(
          world,
          load.from,
          {
            ...createLoadPlan({ ...runbook, load }, name, dataSetSeed(0, place), startNs),
            durationMs,
          },
          port,
        ),
      ),
    )
    return await work()
  } finally {
    await settleAllOrThrow(lanes.map(({ port, load }) => stopLoad(world, load.from, port)))
  }
}

/** Converts a counter increase to an hourly rate. @throws Error if the counter was reset or no time has passed */
function perHour(source: string, increase: number, spanMs: number): number {
  if (increase >= 0 && spanMs > 0) return (increase / spanMs) * hourMs
  throw new Error(
    `the counters of ${source} changed by ${increase} in ${spanMs} ms; it may have restarted during the measurement`,
  )
}

/** Memory is read at the end of the period. */
async function containerUse(
  world: RunningWorld,
  container: ContainerFacts,
  span: () => Promise<void>,
): Promise<Pick<ContainerFacts, 'site'> & Pick<RegionUsage, 'processorSecondsPerHour' | 'memoryBytes'>> {
  const first = await readUsage(world, container)
  await span()
  const last = await readUsage(world, container)
  const usedSeconds = (last.cpuMs - first.cpuMs) / 1000
  return {
    site: container.site,
    processorSecondsPerHour: perHour(targetName(container), usedSeconds, last.atMs - first.atMs),
    memoryBytes: last.anonymousBytes,
  }
}

/** @returns a function that gives a region's outgoing traffic in bytes per hour */
async function wanUse(
  world: RunningWorld,
  span: () => Promise<void>,
): Promise<(region: Region, destination: 'clients' | 'regions') => number> {
  const first = await linkCounters(world)
  await span()
  const last = await linkCounters(world)
  const spanMs = Number(BigInt(last.atNs) - BigInt(first.atNs)) / 1e6
  return (region, destination) => {
    const sent = ({ links }: Counters): number =>
      sum(
        links
          .filter(({ from, to }) => from === region && isRemoteArea(world.topology, to) === (destination === 'clients'))
          .map(({ bytes }) => bytes),
      )
    return perHour('the WAN', sent(last) - sent(first), spanMs)
  }
}

/** Counts allocated blocks, because Kafka's indexes are sparse files. */
async function diskBytesOf(world: RunningWorld, store: ContainerFacts): Promise<number> {
  // Ignore the exit code: `du` fails if a file is deleted while it runs, but its total is still valid.
  const { stdout, stderr } = await world.exec(store, ['du', '-sk', `/var/lib/firedrill/${store.service}`])
  const kib = /^\d+/.exec(stdout)?.[0]
  if (kib === undefined || stderr.includes('Permission denied'))
    throw new Error(`could not measure the disk of ${targetName(store)}: ${JSON.stringify(stderr.slice(0, 200))}`)
  return Number(kib) * 1024
}

async function storedIn(
  world: RunningWorld,
  region: Region,
  containers: readonly ContainerFacts[],
): Promise<Pick<RegionUsage, 'diskBytes' | 'objectBytes' | 'unaskedDisks'>> {
  const stores = containers.filter(
    ({ site, service }) => site === region && service !== 'objects' && storeNames.some((each) => each === service),
  )
  const running = stores.filter(({ state }) => state === 'running')
  return {
    diskBytes: sum(await Promise.all(running.map((store) => diskBytesOf(world, store)))),
    objectBytes: isReference(world.topology) ? await storedBytes(asReference(world), region) : 0,
    unaskedDisks: stores.filter((store) => !running.includes(store)).map(({ service }) => service),
  }
}

/**
 * Measures each region and the witness. Client areas and the WAN are excluded, because they model third-party infrastructure.
 * @throws Interrupted, or an Error naming the failed measurement; the load is stopped in both cases
 */
export async function measureUsage(
  world: RunningWorld,
  runbook: Runbook,
  signal: AbortSignal,
  { warmUpMs, countedMs } = defaultPeriods,
): Promise<RegionUsage[]> {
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
        // Measure disks last, because `du` would add to the container's CPU time.
        ...(await storedIn(world, region, containers)),
      }
    }),
  )
}
