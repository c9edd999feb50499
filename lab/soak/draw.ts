// From a seed to the runbook of a soak: one fault at a time, at exponential times, each healed after a drawn time. Pure.
import { stringify } from 'yaml'
import type { z } from 'zod'
import { faultSpec } from '#protocol/faults.ts'
import { usualPattern } from '#protocol/patterns/patterns.ts'
import type { runbook as runbookShape } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import { longestDrillMs } from '#protocol/values.ts'
import { meaningProblemsOfFault } from '#runbook/meaning.ts'
import type { StatedTopology } from '#runbook/topology-file.ts'
import { type LoadedRunbook, parseRunbook } from '#runbook/validate.ts'
import { Chance } from '#runtime/chance.ts'
import { exactMs } from '#runtime/exact-ms.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { hasStandbySize } from '#world/view/sizes.ts'
import { type DrawnFault, drawFault, fuzzedKinds } from '../fuzz/faults.ts'

export interface SoakPlan {
  readonly seed: number
  /** The sum of the drawn times. Injecting and healing come on top. */
  readonly forMs: number
  /** Mean time from a heal to the next fault. */
  readonly mtbfMs: number
  /** Mean time from a fault to its heal. */
  readonly mttrMs: number
  /** Operations per second. */
  readonly rate: number
  /** The world as a runbook states it, and the same as it is read. */
  readonly stated: StatedTopology
  readonly topology: Topology
}

export interface DrawnSoak extends LoadedRunbook {
  /** The runbook as a file: what is run is read from this very text. */
  readonly text: string
}

type Words = z.input<typeof runbookShape>
type StepWords = Words['method'][number]

/** On average. Each takes four of the thousand steps that a runbook may have, and chance needs room. */
const mostFaults = 150
/** Generous: a region that was away for long is copied anew. */
const wholeWithin = '5m'
const lastHoldMs = 5000

/**
 * @throws EnvironmentError for a soak that can't be
 * @throws RunbookInvalid for a load that no world has room for
 */
export function drawSoak(plan: SoakPlan): DrawnSoak {
  refuseImpossible(plan)
  const words = {
    title: `Soak of seed ${plan.seed}: ${exactMs(plan.mtbfMs)} between faults and ${exactMs(plan.mttrMs)} to heal, on average`,
    topology: plan.stated,
    load: { rate: `${plan.rate}/s`, reads: 0.3 },
    'steady-state-hypothesis': { 'success-rate': '>= 99%', p99: '<= 1s' },
    method: drawMethod(plan),
  }
  const text = stringify(words, { lineWidth: 120, aliasDuplicateObjects: false })
  const file = 'soak.yaml'
  return { name: 'soak', file, text, runbook: parseRunbook(file, text, { set: [], canApprove: false }) }
}

function refuseImpossible({ forMs, mtbfMs, mttrMs, topology }: SoakPlan): void {
  const faults = forMs / (mtbfMs + mttrMs)
  if (faults > mostFaults)
    throw new EnvironmentError(
      `expected at most ${mostFaults} faults on average, saw ${Math.ceil(faults)}: shorten --for, or lengthen --mtbf`,
    )
  if (hasStandbySize(topology))
    throw new EnvironmentError(
      `expected a pattern whose regions all run at full size, such as ${usualPattern}, saw ${topology.pattern}: a soak does not fail back, so its standbys would not stay small`,
    )
}

function drawMethod({ seed, forMs, mtbfMs, mttrMs, topology }: SoakPlan): readonly StepWords[] {
  // Two streams: another topology changes the faults, and not their times.
  const [times, faults] = [new Chance(seed, 0), new Chance(seed, 1)]
  const steps: StepWords[] = []
  let drawnMs = 0
  for (let number = 1; ; number += 1) {
    const leftMs = Math.max(1, forMs - drawnMs)
    const upMs = Math.min(times.around(mtbfMs), leftMs)
    const hold = { hold: `${upMs}ms` }
    // Side by side, so that only an up time shorter than the resync is stretched.
    steps.push(number === 1 ? hold : { parallel: [hold, { 'wait-for': { event: 'resynced', within: wholeWithin } }] })
    drawnMs += upMs
    if (upMs === leftMs) break
    // The last repair is not cut short at the end: that would flatter the MTTR.
    const repairMs = times.around(mttrMs)
    const id = `f${number}`
    steps.push({ fault: { id, ...drawSensible(faults, topology) } }, { hold: `${repairMs}ms` }, { heal: id })
    drawnMs += repairMs
  }
  // The runbook's own check would name a line of a file that nobody wrote.
  if (drawnMs + lastHoldMs > longestDrillMs)
    throw new EnvironmentError(
      `expected a soak of at most ${exactMs(longestDrillMs)}, saw ${exactMs(drawnMs + lastHoldMs)} with seed ${seed}: shorten --for or --mttr`,
    )
  // The last outage has a length only if service is seen to be back.
  return [...steps, { hold: `${lastHoldMs}ms` }, { 'wait-for': { event: 'steady', within: '60s' } }]
}

/** Some faults would do nothing in some worlds, such as a cut from other regions where there are none: these are drawn again. */
function drawSensible(chance: Chance, topology: Topology): DrawnFault['words'] {
  for (;;) {
    // `drawFault` prefers home, but the primary does not stay there. With any region as home, it is hit equally often wherever it is.
    const { words } = drawFault(chance, chance.pick(fuzzedKinds), { ...topology, home: chance.pick(topology.regions) })
    if (meaningProblemsOfFault(topology, faultSpec.parse({ id: 'drawn', ...words })).length === 0) return words
  }
}
