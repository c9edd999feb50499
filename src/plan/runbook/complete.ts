// Turns a runbook file into a complete runbook: fills in defaults and marks unsupported optional steps.
import { isMix } from '#schema/load/http-template.ts'
import { describeStack } from '#extensions/registry.ts'
import {
  type FileStep,
  type Runbook,
  type RunbookFile,
  type SingleStep,
  type StatedDefaults,
  type Step,
} from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'
import {
  failbackImpossible,
  failbackSkipped,
  findSkippedDisturbance,
  mapLeaves,
  type Path,
} from '#schema/runbook/runbook-steps.ts'
import type { Problem } from '#schema/problem.ts'
import { unsupportedInStep } from '../checks/capabilities.ts'
import { withAdjustableLoad } from '../load/fit-load.ts'
import { applyLimits, type LimitContext, type LimitedRunbook } from './objectives.ts'
import { featureCases } from '../cases/drill-cases.ts'

/** The problems that prevent `completeRunbook`. */
export function completionProblems(file: RunbookFile, topology: Topology): readonly Problem[] {
  const { stack, regions } = topology
  const needed = file.stacks[stack]?.['region-count'] ?? regions.length
  if (needed !== regions.length)
    return [
      {
        path: ['stacks', stack, 'region-count'],
        message: `the runbook requires ${needed} regions, but the topology has ${regions.length}. Choose another topology.`,
      },
    ]
  if (file.method === undefined && file.cases === undefined)
    return [{ path: [], message: 'the runbook has no steps. Add "method", or "cases" with a method for each.' }]
  if (file.method !== undefined && file.cases !== undefined)
    return [
      {
        path: ['method'],
        atKey: true,
        message: 'a runbook has either cases or a method. Move these steps into a case.',
      },
    ]
  const { cases = [] } = file
  return cases.flatMap(({ name }, index) =>
    cases.findIndex((other) => other.name === name) === index
      ? []
      : { path: ['cases', index, 'name'], message: `another case already has the name ${name}. Choose a unique name.` },
  )
}

interface StepList {
  readonly path: Path
  readonly steps: readonly FileStep[]
}

/** The method of each case, or else the runbook's own. */
function methodsOf(file: RunbookFile): readonly StepList[] {
  if (file.cases === undefined) return [{ path: ['method'], steps: file.method ?? [] }]
  return file.cases.map(({ method }, index) => ({ path: ['cases', index, 'method'], steps: method }))
}

/** If a fault is skipped, also skips the `until` hold directly after it, because there is no recovery to wait for. */
function skipFollowUps(method: readonly Step[]): Step[] {
  return method.map((step, index) => {
    const { skipped, fault } = method[index - 1] ?? {}
    return skipped !== undefined && fault && step.until ? { ...step, skipped } : step
  })
}

/** Skips each failback, and the waits directly after it, which would only observe its effect. */
function skipFailbacks(steps: readonly Step[], reason: string): Step[] {
  const skipInBranch = (branch: SingleStep | SingleStep[]): SingleStep | SingleStep[] =>
    Array.isArray(branch) ? skipFailbacks(branch, reason) : skipFailbacks([branch], reason)[0]!
  let followsFailback = false
  return steps.map((step) => {
    const isWait = (step.hold ?? step['wait-for']) !== undefined
    followsFailback = step.action?.kind === 'failback' || (followsFailback && isWait)
    if (followsFailback) return { skipped: reason, ...step }
    if (step.parallel === undefined) return step
    return { ...step, parallel: step.parallel.map(skipInBranch) }
  })
}

/**
 * @param stated the topology file's defaults, which apply if `describeStack` does not return them
 * @returns the runbook, and a function that maps a path in it to a path in the file
 */
export function completeRunbook(
  file: RunbookFile,
  topology: Topology,
  stated: StatedDefaults,
  context: LimitContext & Readonly<{ skipFailback?: boolean | undefined }>,
): LimitedRunbook & { readonly pathInFile: (path: Path) => Path } {
  const { stacks, cases, failover, advice: _advice, ...shared } = file
  const { defaults } = describeStack(topology)
  const within = { ...defaults.within, ...stacks[topology.stack]?.within, ...stated.within }
  const skippedFaults = new Map<string | undefined, string>()
  const completeStep = (step: FileStep, isInOptional = false): Step => {
    const { optional = isInOptional, only: _only, except: _except, 'wait-for': awaited, parallel, ...rest } = step
    if (parallel !== undefined)
      return { ...rest, parallel: mapLeaves(parallel, (leaf) => completeStep(leaf, optional)) }
    const full =
      awaited === undefined
        ? rest
        : { ...rest, 'wait-for': { ...awaited, within: awaited.within ?? within[awaited.event ?? 'suspected'] } }
    const skipped = skippedFaults.get(step.heal) ?? (optional ? unsupportedInStep(topology, full)?.message : undefined)
    if (skipped === undefined) return full
    if (step.fault !== undefined) skippedFaults.set(step.fault.id, skipped)
    return { ...full, skipped }
  }
  const completeSteps = (steps: readonly FileStep[]): Step[] => {
    const complete = steps.map((step) => completeStep(step))
    if (file.backup !== undefined) return skipFailbacks(complete, failbackImpossible)
    return context.skipFailback ? skipFailbacks(complete, failbackSkipped) : complete
  }
  const lists = methodsOf(file)
  const completed = lists.map(({ steps }) => {
    // Another case may use the same IDs.
    skippedFaults.clear()
    return skipFollowUps(completeSteps(steps))
  })
  const runbook: Runbook = {
    ...shared,
    topology,
    load: withPossibleReads(file.load, topology),
    'steady-state-hypothesis': defaults['steady-state-hypothesis'],
    objectives: {},
    method: completed.flat(),
    failover: failover?.map((step) => completeStep(step)),
    rollback: completeSteps(file.rollback),
  }
  if (cases !== undefined)
    runbook.cases = completed.map((method, index) => ({
      name: cases[index]!.name,
      kind: cases[index]!.kind,
      services: cases[index]!.services,
      firstStep: completed.slice(0, index).flat().length,
      stepCount: method.length,
      isSelected: true,
      skipped: findSkippedDisturbance({ ...runbook, method })?.step.skipped,
    }))
  const stepPaths = lists.flatMap(({ path, steps }) => steps.map((_step, index) => [...path, index]))
  const pathInFile = (path: Path): Path => {
    const [block, index, ...rest] = path
    const origin = block === 'method' ? stepPaths[Number(index)] : undefined
    return origin === undefined ? path : [...origin, ...rest]
  }
  const isBuiltIn = (path: Path): boolean => context.originInRunbook(pathInFile(path)).kind === 'built-in'
  const fitted = featureCases().reduce((soFar, own) => own.fit?.(soFar, isBuiltIn) ?? soFar, runbook)
  return { ...applyLimits(withAdjustableLoad(fitted, context), file, defaults.stated ?? stated, context), pathInFile }
}

function withPossibleReads(load: Runbook['load'], topology: Runbook['topology']): Runbook['load'] {
  if (describeStack(topology).isAvailabilityOnly) return { ...load, reads: 1 }
  const { requests = [] } = topology
  // The requests are sent in turn, and one of them writes.
  if (isMix(requests) && load.reads < 1) return { ...load, reads: 1 - 1 / requests.length }
  return requests.length === 1 ? { ...load, reads: 0 } : load
}
