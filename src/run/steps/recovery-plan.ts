// Executes the steps of a runbook's recovery plan as the parts of one failover.
import type { Note } from '#extensions/progress.ts'
import type { CommandListener } from '#extensions/stack.ts'
import { redactStep } from '#evidence/redaction.ts'
import type { CommandStep } from '#schema/record/timeline.ts'
import { failoverLeaves, leadingLeaves, type LeafStep, needsLoad } from '#schema/runbook/runbook-steps.ts'
import { kindOf, titleOf } from '#schema/runbook/titles.ts'
import { otherRegions } from '#schema/topology/layout.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { Interrupted, throwIfInterrupted } from '#util/wait.ts'
import { isDrained } from '#world/steering/traffic.ts'
import { type Branch, StepFailed } from './branch.ts'
import type { ExecTools } from './custom-steps.ts'
import { readPrimaries } from './primaries.ts'
import type { StepsContext } from './steps-context.ts'

export function execToolsOf({ runbook, observations }: StepsContext, { path }: LeafStep): ExecTools | undefined {
  if (path[0] !== 'failover' || runbook.backup === undefined) return undefined
  return { mayUseCopy: true, variables: observations.find(({ planVariables }) => planVariables)?.planVariables }
}

/** @param execute the runner's own function for one step. @throws StepFailed, Interrupted, EnvironmentError */
export async function runRecoveryPlan(
  { world, collector, runbook, redact, progress }: StepsContext,
  outer: Branch,
  listener: Required<CommandListener>,
  execute: (leaf: LeafStep, branch: Branch, note: Note) => Promise<void>,
): Promise<void> {
  const { home } = world.topology
  if (await isDrained(world, home))
    throw new EnvironmentError(`the users have already left region ${home}. Fail back first`)
  await listener.onSend(collector.loads[0].dataSet.name, otherRegions(world.topology, home)[0]!)
  await using afterPlan = new AsyncDisposableStack()
  const branch = { ...outer, afterPlan }
  const promoted = new Set<string>()
  async function notePromotions(): Promise<void> {
    for (const { service, site } of await readPrimaries(world)) {
      if (site !== home && !promoted.has(service)) await listener.promoted(service, site)
      promoted.add(service)
    }
  }
  let hasRunScript = false
  // The people have already taken their time to decide.
  const omitted = runbook.traits?.isPacedByPeople
    ? leadingLeaves(runbook).filter(({ step }) => step.hold !== undefined)
    : []
  for (const leaf of failoverLeaves(runbook).filter(({ at }) => omitted.every((other) => other.at !== at))) {
    if (leaf.step.skipped === needsLoad) continue
    throwIfInterrupted(branch.signal)
    const step = redactStep(leaf.step, redact)
    const title = titleOf(step)
    listener.report(title)
    if (step.notes !== undefined) progress.announce?.(`${title}: ${step.notes}`)
    // A promotion before the fence leaves no other trace.
    if (step.fence !== undefined && hasRunScript) await notePromotions()
    hasRunScript ||= (step.exec ?? step.http ?? step.manual) !== undefined
    const { atNs } = await collector.clock.now()
    const taken: CommandStep = { phase: kindOf(step), at: leaf.at, title, fromNs: `${atNs}` }
    await execute(leaf, branch, (text) => listener.report(`${title}: ${text}`)).catch(async (error: unknown) => {
      if (error instanceof Interrupted) throw error
      const failed = redact(messageOf(error))
      await listener.stepEnded({ ...taken, failed })
      throw new StepFailed(`${title}: ${failed}`, { cause: error })
    })
    await listener.stepEnded(taken)
  }
  outer.disturbedNs = branch.disturbedNs
  await notePromotions()
}
