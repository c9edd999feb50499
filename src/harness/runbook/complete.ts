// Turns a runbook file into a complete runbook: fills in defaults, unrolls repeats and marks unsupported optional steps.
import { describeStack } from '#harness/registry.ts'
import { maxFaultIdLength } from '#schema/names.ts'
import {
  type FileStep,
  maxSteps,
  type Runbook,
  type RunbookFile,
  type StatedDefaults,
  type Step,
} from '#schema/runbook.ts'
import type { Topology } from '#schema/topology.ts'
import { expansionLimit, maxExpandedLength } from '#schema/values.ts'
import { unsupportedInStep } from './capabilities.ts'
import { mapLeaves, type Path } from '#schema/runbook-steps.ts'
import { applyLimits, type LimitContext, type LimitedRunbook } from './objectives.ts'
import type { Problem } from './problems.ts'

const leavesOf = (steps: readonly FileStep[]): readonly FileStep[] =>
  steps.flatMap((step) => step.parallel?.flat() ?? [step])
const faultIdsIn = (steps: readonly FileStep[]): readonly string[] =>
  leavesOf(steps).flatMap(({ fault }) => fault?.id ?? [])
const roundsOf = (times: number): readonly number[] => Array.from({ length: times }, (_, index) => index + 1)

/** The problems that prevent `completeRunbook`. */
export function completionProblems(
  { method, rollback, stacks }: RunbookFile,
  { stack, regions }: Topology,
): readonly Problem[] {
  const needed = stacks[stack]?.['region-count'] ?? regions.length
  if (needed !== regions.length)
    return [
      {
        path: ['stacks', stack, 'region-count'],
        message: `the runbook requires ${needed} regions, but the topology has ${regions.length}. Choose another topology.`,
      },
    ]
  const rounds = new Map(
    method
      .toReversed()
      .flatMap(({ repeat }) => faultIdsIn(repeat?.steps ?? []).map((id) => [id, repeat?.times] as const)),
  )
  const heals = Math.max(
    ...[method, rollback].map((steps) => steps.reduce((sum, { heal = '' }) => sum + (rounds.get(heal) ?? 0), 0)),
  )
  if (heals > maxSteps)
    return [
      { path: ['method'], message: `the heals of repeated faults add up to ${heals} steps. Use at most ${maxSteps}.` },
    ]
  let total = 0
  let length = 0
  return method.flatMap(({ repeat }, index) => {
    if (repeat === undefined) return []
    const path = ['method', index, 'repeat']
    total += repeat.times * leavesOf(repeat.steps).length
    if (total > maxSteps)
      return [{ path: [...path, 'times'], message: `the repeats add up to ${total} steps. Use at most ${maxSteps}.` }]
    length += repeat.times * JSON.stringify(repeat.steps).length
    if (length > maxExpandedLength)
      return [
        { path, message: `the repeats expand to more than ${expansionLimit}. Use fewer rounds or shorter steps.` },
      ]
    return faultIdsIn(repeat.steps)
      .filter((id) => `${id}-${repeat.times}`.length > maxFaultIdLength)
      .map((id) => ({ path, message: `the fault id ${id} is too long to append a round number. Shorten it.` }))
  })
}

/** Returns each step with its path in the file. Outside a repeat, a heal of one of its faults covers every round. */
function unroll(
  file: RunbookFile,
  block: 'method' | 'rollback',
): readonly { readonly step: FileStep; readonly path: Path }[] {
  const steps: readonly FileStep[] = file[block]
  return steps.flatMap((step, index): ReturnType<typeof unroll> => {
    const { repeat, heal = '' } = step
    const path = [block, index]
    if (repeat === undefined) {
      const source = file.method.find((each) => faultIdsIn(each.repeat?.steps ?? []).includes(heal))?.repeat
      if (source === undefined || faultIdsIn(file.method).includes(heal)) return [{ step, path }]
      return roundsOf(source.times).map((round) => ({ step: { ...step, heal: `${heal}-${round}` }, path }))
    }
    const ids = faultIdsIn(repeat.steps)
    return roundsOf(repeat.times).flatMap((round) =>
      repeat.steps.map((each, within) => {
        const copy = { optional: step.optional, ...structuredClone(each) }
        for (const leaf of leavesOf([copy])) {
          if (leaf.fault !== undefined) leaf.fault.id += `-${round}`
          if (leaf.heal !== undefined && ids.includes(leaf.heal)) leaf.heal += `-${round}`
        }
        return { step: copy, path: [...path, 'repeat', 'steps', within] }
      }),
    )
  })
}

/** A skipped fault leaves no recovery to wait for, and no reason to restart the apps after its heal. */
function skipFollowUps(method: readonly Step[]): Step[] {
  return method.map((step, index) => {
    const { skipped, fault, heal } = method[index - 1] ?? {}
    const isFollowUp = (fault && step.until) ?? (heal && step.restart)
    return skipped !== undefined && isFollowUp ? { ...step, skipped } : step
  })
}

/**
 * @param stated the defaults of a topology file that `describeStack` does not know
 * @returns the runbook, and a function that maps a path in it to a path in the file
 */
export function completeRunbook(
  file: RunbookFile,
  topology: Topology,
  stated: StatedDefaults,
  context: LimitContext,
): LimitedRunbook & { readonly pathInFile: (path: Path) => Path } {
  const { stacks, ...shared } = file
  const { defaults } = describeStack(topology)
  const within = { ...defaults.within, ...stacks[topology.stack]?.within, ...stated.within }
  const skippedFaults = new Map<string | undefined, string>()
  const completeStep = (step: FileStep, isInOptional = false): Step => {
    const { optional = isInOptional, only: _only, except: _except, 'wait-for': awaited, parallel, ...rest } = step
    if (parallel !== undefined)
      return { ...rest, parallel: mapLeaves(parallel, (each) => completeStep(each, optional)) }
    const full =
      awaited === undefined
        ? rest
        : { ...rest, 'wait-for': { ...awaited, within: awaited.within ?? within[awaited.event] } }
    const skipped = skippedFaults.get(step.heal) ?? (optional ? unsupportedInStep(topology, full)?.message : undefined)
    if (skipped === undefined) return full
    if (step.fault !== undefined) skippedFaults.set(step.fault.id, skipped)
    return { ...full, skipped }
  }
  const unrolled = { method: unroll(file, 'method'), rollback: unroll(file, 'rollback') }
  const runbook: Runbook = {
    ...shared,
    topology,
    load: describeStack(topology).isAvailabilityOnly ? { ...file.load, reads: 1 } : file.load,
    'steady-state-hypothesis': defaults['steady-state-hypothesis'],
    objectives: {},
    method: skipFollowUps(unrolled.method.map(({ step }) => completeStep(step))),
    rollback: unrolled.rollback.map(({ step }) => completeStep(step)),
  }
  const pathInFile = (path: Path): Path => {
    const [block, index, ...rest] = path
    const origin = block === 'method' || block === 'rollback' ? unrolled[block][Number(index)] : undefined
    return origin === undefined ? path : [...origin.path, ...rest]
  }
  return { ...applyLimits(runbook, file, defaults.stated ?? stated, context), pathInFile }
}
