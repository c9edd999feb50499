// CPU and memory of a world and of its host processes: first idle, then during a drill without faults.
import type { Progress } from '#drill/progress.ts'
import { runDrill } from '#drill/run-drill.ts'
import type { Verdict } from '#protocol/journal.ts'
import { runbook } from '#protocol/runbook.ts'
import { renderTable, sum } from '#report/distribution.ts'
import { titleOf } from '#runbook/titles.ts'
import { pause } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { BenchOptions, BenchResult } from './bench.ts'
import { containerUsage, type Footprint, footprintBetween, hostComponents, hostUsage } from './usage.ts'

/** Not measured: new processes are still compiling code and opening connections. */
const warmUpMs = 20_000
const measuredMs = 30_000

/** By component, plus the sums `containers` and `total`. */
type Footprints = Readonly<Record<string, Footprint>>

function totalOf(parts: Footprints): Footprint {
  const all = Object.values(parts)
  return { cores: sum(all.map(({ cores }) => cores)), memoryMb: sum(all.map(({ memoryMb }) => memoryMb)) }
}

/** The host is read inside the container readings, so that their cost is not charged to dockerd or the harness. */
async function footprintDuring<Result>(
  world: RunningWorld,
  work: () => Promise<Result>,
): Promise<{ readonly footprints: Footprints; readonly result: Result }> {
  const containersBefore = await containerUsage(world)
  const hostBefore = hostUsage(world.name)
  const result = await work()
  const host = footprintBetween(hostBefore, hostUsage(world.name))
  const services = footprintBetween(containersBefore, await containerUsage(world))
  const containers = totalOf(services)
  return { footprints: { ...services, containers, ...host, total: totalOf({ containers, ...host }) }, result }
}

/** Runs a real drill, so that the harness does its normal work. The footprints are empty if the drill ends early. */
async function underLoad(options: BenchOptions): Promise<{ loaded: Footprints; verdict: Verdict; folder: string }> {
  const { world, rate } = options
  const parsed = runbook.parse({
    title: `Steady load of ${rate} operations/s`,
    load: { rate: `${rate}/s`, reads: 0.5 },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 1s' },
    method: [{ hold: `${warmUpMs}ms` }, { hold: `${measuredMs}ms` }],
  })
  let loaded: Footprints = {}
  const progress: Progress = {
    step: (title, work) =>
      options.progress.step(title, async (note) => {
        if (title !== titleOf({ hold: measuredMs })) return work(note)
        const { footprints, result } = await footprintDuring(world, () => work(note))
        loaded = footprints
        return result
      }),
  }
  const { journal, folder } = await runDrill({
    ...options,
    progress,
    loaded: { name: 'bench-footprint', file: 'bench-footprint', runbook: { ...parsed, topology: world.topology } },
    seed: 1,
    approve: () => Promise.resolve(false),
  })
  return { loaded, verdict: journal.verdict, folder }
}

function cells(footprint: Footprint | undefined): readonly string[] {
  return footprint === undefined ? ['unknown', 'unknown'] : [footprint.cores.toFixed(3), footprint.memoryMb.toFixed(0)]
}

export async function benchFootprint(options: BenchOptions): Promise<BenchResult> {
  const { world, progress, signal, rate } = options
  await progress.step('Warm up', () => pause(warmUpMs, signal))
  const { footprints: idle } = await progress.step('Measure the idle world', () =>
    footprintDuring(world, () => pause(measuredMs, signal)),
  )
  const { loaded, verdict, folder } = await underLoad(options)
  const unmeasured = hostComponents.filter((component) => !(component in idle))
  const screen = [
    renderTable([
      [world.topology.pattern, 'idle cores', 'idle MB', `cores at ${rate}/s`, `MB at ${rate}/s`],
      ...Object.keys(idle).map((name) => [name, ...cells(idle[name]), ...cells(loaded[name])]),
    ]),
    ...(unmeasured.length === 0 ? [] : [`The total omits processes not found in /proc: ${unmeasured.join(', ')}.`]),
    ...(verdict === 'pass' ? [] : [`The verdict of the drill under load is ${verdict}; see ${folder}`]),
  ].join('\n')
  return { screen, json: { pattern: world.topology.pattern, rate, idle, loaded, unmeasured, folder }, verdict }
}
