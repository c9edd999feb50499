// The registered stacks and features. `src/cli/register.ts` registers them.
import type { z } from 'zod'
import { type Journal, journalSchemaWith } from '#schema/journal/journal.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { registerFaults } from '#chaos/library.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { ActionSpec, RunbookDefaults } from '#schema/runbook/runbook.ts'
import type { DataSets, Roles } from '#schema/topology/data-set.ts'
import { labelledConditions } from '#util/wait.ts'
import { listServices, registerDeployment } from '#world/registry.ts'
import { successorRules } from '#schema/migrations/former-rules.ts'
import { operatorCommands } from '#schema/names.ts'
import type { JudgeExtensions } from '#judge/journal/journal.ts'
import type { Presentation } from '#judge/rules/presentation.ts'
import type { Rule } from '#judge/rules/rule.ts'
import { coreRules, withFeatureRules } from '#judge/rules/table.ts'
import type { Service } from '#schema/topology/service.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { Feature, StackPart } from './feature.ts'
import type { FeatureReport } from './report.ts'
import type { FeatureSetting } from './setting.ts'
import type { Stack, StackDescription } from './stack.ts'

type RuleProperties = Pick<Rule, 'id' | 'verifies' | 'endsDrill' | 'presentation'>

const stacks = new Map<string, Stack>()
const features: Feature[] = []

function requireUniqueIds(stackRules: Stack['rules'] = []): void {
  const ids = [...generalRules(), ...stackRules].map(({ id }) => id)
  const repeated = ids.find((id, index) => ids.indexOf(id) !== index)
  if (repeated !== undefined) throw new RangeError(`the rule ${repeated} is defined a second time`)
}

/** @throws RangeError if one of its rules has the ID of another */
export function registerStack(stack: Stack): void {
  const { name, faults = [], rules } = stack
  requireUniqueIds(rules)
  stacks.set(name, stack)
  registerDeployment(stack)
  registerFaults(name, faults)
}

function extendStack(part: StackPart): Stack {
  const base = stacks.get(part.name)
  if (base === undefined) return part as Stack
  const { faults = [], rules = [], observers = [] } = base
  return {
    ...base,
    ...part,
    faults: faults.concat(part.faults ?? []),
    rules: rules.concat(part.rules ?? []),
    observers: observers.concat(part.observers ?? []),
  }
}

/** Call it after the stacks that it extends are registered. @throws RangeError if one of its rules has the ID of another */
export function registerFeature(feature: Feature): void {
  features.push(feature)
  requireUniqueIds()
  for (const part of feature.stacks ?? []) registerStack(extendStack(part))
}

export function registeredFeatures(): readonly Feature[] {
  return features
}

export function featureSettings(): readonly FeatureSetting[] {
  return features.flatMap(({ settings = [] }) => settings)
}

export function featureReports(): readonly FeatureReport[] {
  return features.flatMap(({ report }) => report ?? [])
}

/** The schema of journal.json, with the keys of these features. */
export function journalSchema(included: readonly Feature[] = features): z.ZodType<Journal> {
  const results = included.flatMap((feature) => feature.results ?? [])
  return journalSchemaWith(
    Object.assign({}, ...results.map(({ schema }) => schema)),
    Object.assign({}, ...results.map(({ combinedSchema }) => combinedSchema)),
  )
}

/** The rules that appear in the journals of every stack. */
export function generalRules(): readonly Rule[] {
  return withFeatureRules(features)
}

/** The registered rule with this ID. If there is none, it has only the ID. */
export function ruleOf({ id }: { readonly id: string }): RuleProperties {
  const added = [...features, ...stacks.values()].flatMap<RuleProperties>(({ rules = [] }) => rules)
  return [...coreRules, ...added].find((rule) => rule.id === id) ?? { id }
}

/** How reports present the rule with this ID. */
export function presentationOf({ id }: { readonly id: string }): Presentation {
  return ruleOf({ id: successorRules.get(id) ?? id }).presentation ?? {}
}

/** The additions to the judge for a topology. The judge itself uses no registry. */
export function judgeExtensionsOf(topology: Pick<Topology, 'stack'>): JudgeExtensions {
  return { ...stackOf(topology), features }
}

export function registeredStacks(): readonly Stack[] {
  return [...stacks.values()]
}

/** @throws RangeError if no such stack is registered */
export function stackOf({ stack }: Pick<Topology, 'stack'>): Stack {
  const found = stacks.get(stack)
  if (found === undefined) throw new RangeError(`unknown stack ${JSON.stringify(stack)}`)
  return found
}

/**
 * Returns the world's stack, with a type whose methods accept any world. The cast is safe, because a stack that needs
 * containers always gets a world that has them.
 */
export function stackOfWorld({ topology }: RunningWorld): Stack<Topology, unknown> {
  return stackOf(topology) as Stack<Topology, unknown>
}

export function describeStack(
  topology: Topology,
): StackDescription & Readonly<{ hasEpochs: boolean; isAvailabilityOnly: boolean }> {
  const stack = stackOf(topology)
  const described = stack.describe(topology)
  return { ...described, hasEpochs: stack.epoch !== undefined, isAvailabilityOnly: described.workloads.length === 0 }
}

export function dataSetsOf(topology: Topology): DataSets {
  return stackOf(topology).dataSets(topology)
}

/** The services that use the managed database, which a drill may restart. */
export function appsOf(topology: Topology): readonly Service[] {
  return listServices(topology).filter(({ isApp, kind }) => isApp && kind === 'stack')
}

/** The services to which the rule `service-recovery` applies. */
export function monitoredServicesOf(topology: Topology): readonly Service[] {
  return listServices(topology).filter(({ isWatched, kind }) => isWatched && kind === 'stack')
}

/** The destination to which the load clients send their requests. Undefined for a stack that brings its own app. */
export function loadTargetOf(topology: Topology): Service['sendsTo'] {
  return listServices(topology).find(({ sendsTo }) => sendsTo !== undefined)?.sendsTo
}

export function readRoles(world: RunningWorld, dataSet = dataSetsOf(world.topology)[0]): Promise<Roles> {
  return stackOfWorld(world).roles(world, dataSet)
}

/** The reasons why the world is not healthy, labelled with their data set if there are several. */
export function readProblems(world: RunningWorld, options: { readonly atHome: boolean }): Promise<readonly string[]> {
  const stack = stackOfWorld(world)
  return labelledConditions(dataSetsOf(world.topology), (dataSet) => stack.problems(world, dataSet, options))
}

/** The stack's default time limit for an event, but at least `minMs`. */
export function waitLimitMs(topology: Topology, event: keyof RunbookDefaults['within'], minMs: number): number {
  return Math.max(minMs, describeStack(topology).defaults.within[event])
}

export function supportedCommands(topology: Topology): readonly ActionSpec['kind'][] {
  return stackOf(topology).operate === undefined || describeStack(topology).lacksCommands ? [] : operatorCommands
}

/** The text of the stack's own recovery plan; undefined unless its failover is a list of steps. */
export function recoveryPlanOf(topology: Topology): string | undefined {
  return stackOf(topology).recoveryPlan?.(topology)
}

/** The regions from which the final state can be read. */
export async function readableRegions(world: RunningWorld, lost: readonly Region[]): Promise<readonly Region[]> {
  const serving = (await stackOfWorld(world).servingRegions?.(world)) ?? world.topology.regions
  return serving.filter((region) => !lost.includes(region))
}
