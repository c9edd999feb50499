// Expands a definition into validated drills. Needs no Docker, so that bad input is refused before a world starts.
import { hash } from 'node:crypto'
import { redactRunbook, runbookRedactor } from '#evidence/redaction.ts'
import { formatExactPercent } from '#report/format/format-metrics.ts'
import { describeUnapplied } from '#report/content/objective-sources.ts'
import { earlierMethods } from '#schema/migrations/procedures.ts'
import { allLeaves } from '#schema/runbook/runbook-steps.ts'
import { formatMs } from '#schema/values.ts'
import { casesOf, selectCases, willRun } from '#plan/runbook/cases.ts'
import { countTargetChoices } from '#plan/runbook/role-targets.ts'
import { loadTopology } from '#plan/topology/topology-file.ts'
import { type LoadedRunbook, loadRunbooks, type ValidateOptions } from '#plan/runbook/validate.ts'
import { describeStack } from '#extensions/registry.ts'
import { isRemoteArea, nearestRegion, roundTripMs } from '#schema/topology/layout.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { findSecrets } from '#util/secrets.ts'
import { UserError, refuseWithoutContainers } from '#util/errors.ts'
import { RunbookInvalid } from '#plan/files/problems.ts'
import type { Definition, Variant } from './definition.ts'
import { tally } from './measurement.ts'
import { formatRoundTrips } from './metrics.ts'
import type { Gate, Result, Series } from './result.ts'

const maxVariants = 100

/** One variant with one runbook: the drill to run, and the series that collects the results of its runs. */
export interface Trial {
  readonly variant: Variant
  readonly loaded: LoadedRunbook
  readonly targetChoice: number | undefined
  readonly series: Series
}

export interface Plan {
  readonly name: string
  /** A hash of the drills. An experiment can resume another with the same ID. */
  readonly id: string
  readonly trials: readonly Trial[]
  readonly result: Result
}

export interface PlanOptions extends Omit<ValidateOptions, 'topology'> {
  /** A running world's topology, for the variants that name none. */
  readonly world?: Topology | null
}

function digest(value: unknown, ignoredKeys: readonly string[] = []): string {
  const json = JSON.stringify(value, (key, member: unknown) => (ignoredKeys.includes(key) ? undefined : member))
  return hash('sha256', json).slice(0, 8)
}

const joinNames = (...names: readonly string[]): string => names.filter(Boolean).join(', ')
const withoutSecrets = (runbook: Runbook): Runbook => redactRunbook(runbook, runbookRedactor(runbook))
const isEachTarget = (key: string, values: readonly string[] = []): boolean =>
  key === 'target' && values.join() === 'each'

/** Returns every combination of the varied values. */
function sweep(base: Variant, vary: Definition['vary']): readonly Variant[] {
  let variants = [base]
  for (const [key, values] of Object.entries(vary)) {
    if (isEachTarget(key, values)) continue
    if (values.some((value) => findSecrets({ [key]: value }).length > 0))
      throw new UserError(`cannot vary ${key}, because the results would contain a password; use two topology files`)
    variants = variants.flatMap((variant) =>
      values.map((value) => {
        if (key === 'topology') return { ...variant, name: joinNames(variant.name, value), topology: value }
        const setting = `${key}=${value}`
        const name = joinNames(variant.name, setting.replace(/^(topology|environment)\./, ''))
        return { ...variant, name, set: [...variant.set, setting] }
      }),
    )
    if (variants.length > maxVariants)
      throw new UserError(`the sweep has over ${maxVariants} variants; vary fewer values`)
  }
  return variants
}

/** The conditions that a reader needs in order to compare two variants. */
function conditionsOf({
  topology,
  load,
  adjustable,
  'steady-state-hypothesis': hypothesis,
}: Runbook): readonly string[] {
  const places = load.from.map((area) => {
    if (!isRemoteArea(topology, area)) return 'inside a region'
    return `at ${formatMs(roundTripMs(topology, area, nearestRegion(topology, area)))} from a region`
  })
  const keys = load.workload === 'set' || load.keys === undefined ? '' : ` on ${load.keys} keys`
  return [
    `Load: ${load.workload} at ${adjustable ? 'up to ' : ''}${load.rate}/s${keys}, ${formatExactPercent(load.reads)} reads, timeout ${formatMs(load.timeout)}`,
    `Round trips between regions: ${formatRoundTrips(topology)}; clients: ${tally(places)}`,
    `Service is restored at ${formatExactPercent(hypothesis['success-rate'])} success and a p99 of ${formatMs(hypothesis.p99)}`,
  ]
}

/**
 * Hashes the parts of a runbook that must be equal for two results to be comparable. It omits the limits of waits, the
 * objectives and the clients' timeout, because they may differ with the topology.
 */
function procedureOf({ method, rollback, load, 'steady-state-hypothesis': hypothesis }: Runbook): string {
  return digest([method, rollback, { ...load, from: null }, hypothesis], ['within', 'notes', 'timeout'])
}

async function trialsOf(
  definition: Definition,
  variant: Variant,
  runbook: string,
  options: PlanOptions,
): Promise<Trial[]> {
  const topology = variant.topology === undefined ? undefined : await loadTopology(variant.topology)
  const world = topology === undefined ? (options.world ?? null) : null
  const { valid, problems } = await loadRunbooks([runbook], { ...options, topology, world, set: variant.set })
  const [loaded] = valid
  // The variant's name is omitted, because it may repeat a value that was refused as a password.
  if (loaded === undefined) throw new RunbookInvalid(problems)
  if (loaded.runbook.topology.hasNoContainers) refuseWithoutContainers('an experiment')
  const trial = (name: string, targetChoice?: number, targetGroup?: string): Trial => ({
    variant,
    loaded,
    targetChoice,
    series: {
      variant: name,
      runbook,
      configuration: digest(
        [withoutSecrets(loaded.runbook), targetChoice],
        ['file', 'label', 'overrides', 'objectives', 'objectiveSources'],
      ),
      targetGroup,
      procedure: procedureOf(withoutSecrets(loaded.runbook)),
      notes: [
        ...conditionsOf(loaded.runbook),
        ...describeUnapplied(loaded.runbook.objectiveSources),
        variant.note ?? [],
      ].flat(),
      facts: variant.facts,
      planned: definition.runs,
      runs: [],
    },
  })
  if (!isEachTarget('target', definition.vary['target']))
    return [trial(variant.name || describeStack(loaded.runbook.topology).label)]
  const choices = countTargetChoices(loaded.runbook)
  // Only if the varied target is that of a fault can we verify later that every target was tried, because the journal
  // records the targets of no other steps.
  const faults = allLeaves(loaded.runbook).flatMap(({ step }) => (step.fault ? step : []))
  const variesFault = countTargetChoices({ ...loaded.runbook, method: faults, rollback: [] }) > 1
  if (choices < 2)
    throw new UserError(
      `every target of ${loaded.name} has only one meaning; remove target=each, or use a role such as "a standby" or "random region"`,
    )
  return Array.from({ length: choices }, (_, choice) =>
    trial(joinNames(variant.name, `target ${choice + 1}`), choice, variesFault ? variant.name : undefined),
  )
}

/** Returns the key of a `KEY=VALUE` setting, without the optional prefix of a compose variable or a parameter. */
const keyOf = (setting: string): string =>
  setting.replace(/=.*/s, '').replace(/^(topology\.(?=environment\.)|parameters\.)/, '')

/**
 * Refuses a `--set` or `vary` key that overrides a setting in which the variants differ, because the variants would
 * silently become identical.
 * @throws UserError
 */
function refuseConflicts({ variants, vary }: Definition, set: readonly string[]): void {
  const distinguishing = variants.flatMap((variant) => variant.set).map(keyOf)
  const varied = Object.keys(vary)
    .filter((key) => key !== 'topology')
    .map(keyOf)
  const fixed = set.map(keyOf)
  const replaces = (key: string, others: readonly string[]): boolean =>
    others.some((other) => `${other}.`.startsWith(`${key}.`))
  const conflict =
    fixed.find((key) => variants.length > 1 && replaces(key, distinguishing)) ??
    varied.find((key, index) => replaces(key, [...distinguishing, ...fixed, ...varied.slice(0, index)]))
  if (conflict !== undefined)
    throw new UserError(`${conflict} is both set and varied; remove one of them, or edit the experiment's variants`)
}

/** @throws UserError */
export async function planExperiment(definition: Definition, options: PlanOptions): Promise<Plan> {
  const { name, title, scatter, vary } = definition
  refuseConflicts(definition, options.set)
  const notes = [...definition.notes]
  if (options.set.length > 0) notes.push(`Set on the command line: ${options.set.map(keyOf).join(', ')}`)
  const tables = definition.tables.map((table) => ({ ...table, variants: [] as string[] }))
  const trials: Trial[] = []
  const stated: readonly Variant[] = definition.variants.length > 0 ? definition.variants : [{ name: '', set: [] }]
  for (const statedVariant of stated) {
    const base: Variant = {
      ...statedVariant,
      topology: statedVariant.topology ?? definition.topology,
      set: [...definition.set, ...statedVariant.set, ...options.set],
    }
    const shownIn = tables.filter(
      (_table, index) => definition.tables[index]!.variants?.includes(statedVariant.name) ?? true,
    )
    for (const [runbook, sharing] of Map.groupBy(shownIn, (table) => table.runbook))
      for (const variant of sweep(base, vary)) {
        const added = await trialsOf(definition, variant, runbook, options)
        if (statedVariant.name !== '' && variant !== base)
          for (const { series } of added) series.sweep = statedVariant.name
        trials.push(...added)
        for (const table of sharing) table.variants.push(...added.map(({ series }) => series.variant))
      }
  }
  for (const table of tables) {
    const repeated = table.variants.find((variant, index) => table.variants.indexOf(variant) < index)
    if (repeated !== undefined)
      throw new UserError(`the variant ${repeated} is listed twice; to repeat a drill, use --runs`)
    if (isEachTarget('target', vary['target'])) table.columns = [...new Set([...table.columns, 'target'])]
  }
  if (trials.length === 0) throw new UserError('no table shows these variants; add them to one')
  const id = digest(trials.map(({ series, loaded }) => [series.variant, withoutSecrets(loaded.runbook)]))
  const filled = tables.filter(({ variants }) => variants.length > 0)
  const series = trials.map((trial) => trial.series)
  return {
    name,
    id,
    trials,
    result: { title, startedAt: new Date().toISOString(), tables: filled, scatter, notes, series },
  }
}

/** The hashes under which this release and earlier ones have stored a runbook's procedure. */
function proceduresOf(runbook: Runbook): readonly string[] {
  const stated = withoutSecrets(runbook)
  const methods = [stated.method, ...earlierMethods.map((rewrite) => rewrite(stated) as Runbook['method'])]
  return methods.map((method) => procedureOf({ ...stated, method }))
}

/**
 * Returns the trial whose metrics are comparable with those of a stored series, or undefined if there is none. If a
 * runbook has gained cases since, that is the trial of the one case that has the steps of the series.
 */
function comparableTrial(trial: Trial, stored: Series): Trial | undefined {
  const { runbook, name } = trial.loaded
  const hasStoredSteps = (candidate: Runbook): boolean => proceduresOf(candidate).includes(stored.procedure ?? '')
  const cases = casesOf(runbook).filter(willRun)
  const storedCases = stored.runs.find((run) => run.cases !== undefined)?.cases
  if (storedCases !== undefined) {
    // The metrics are those of the worst case, so they depend on the selection.
    const ran = storedCases.filter(({ status }) => status !== 'not-selected' && status !== 'skipped')
    const hasSameCases = ran.map((outcome) => outcome.name).join() === cases.map((own) => own.name).join()
    return hasSameCases && hasStoredSteps(runbook) ? trial : undefined
  }
  if (hasStoredSteps(runbook)) return trial
  const same = cases.find((own) => hasStoredSteps(own.runbook))
  if (same === undefined) return undefined
  const notes = [...trial.series.notes, `Only the case ${same.name} ran, because the baseline has only its steps`]
  const loaded = { ...trial.loaded, runbook: selectCases(runbook, { case: [same.name] }, name) }
  return { ...trial, loaded, series: { ...trial.series, notes } }
}

/**
 * Makes the plan a regression gate. The baseline is the last series of `stored`, or else the first variant.
 * @throws UserError unless there are two series of the same procedure
 */
export function withGate(plan: Plan, gate: Gate, stored?: Result): Plan {
  const { result } = plan
  const table = result.tables[0]!
  const earlier = (stored?.series.slice(stored.gate ? 1 : 0) ?? []).map((series): Series => ({
    ...series,
    variant: 'baseline',
    runbook: table.runbook,
    notes: [...series.notes, 'These runs were stored earlier, so a difference between the machines affects the gate'],
    planned: Math.max(1, series.runs.length),
    runs: series.runs.map((run) => ({ ...run, drill: undefined, durationMs: 0 })),
  }))
  if (earlier.length + result.series.length !== 2 || result.tables.length > 1)
    throw new UserError(
      'a gate compares two variants on one runbook; use either --baseline with one variant, or --vary with two values',
    )
  const [baseline] = earlier
  const trials = plan.trials.flatMap((trial) => (baseline ? (comparableTrial(trial, baseline) ?? []) : trial))
  if (trials.length === 0 || trials.some(({ series }) => series.procedure !== trials[0]!.series.procedure))
    throw new UserError(
      'the baseline has another runbook: its steps, cases, load or steady-state hypothesis differ, so the results are not comparable. Use the same ones on both sides',
    )
  // The gate is part of the ID, so that `--resume` cannot change the metric or the margin after results are known.
  const id = digest([plan.id, gate, stored?.startedAt])
  const series = [...earlier, ...trials.map((trial) => trial.series)]
  return { ...plan, id, trials, result: { ...result, gate, series, tables: [{ ...table, variants: undefined }] } }
}
