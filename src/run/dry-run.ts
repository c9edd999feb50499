// Describes what a drill would do, for `run --dry-run`. Pure.
import { describeOmission, describeProviders } from '#report/content/cases.ts'
import { describeAppliedSources, describeUnapplied } from '#report/content/objective-sources.ts'
import { toLogEntry } from '#schema/names.ts'
import { hasRole, nominalTarget } from '#plan/runbook/role-targets.ts'
import { implicitRegion, withoutImplicitRegion } from '#schema/topology/layout.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { type FaultSpec, isPermanent } from '#schema/faults/faults.ts'
import type { RunbookAdvice } from '#schema/runbook/runbook-advice.ts'
import { type AwaitedEvent, parameterValues, type Runbook, type SingleStep } from '#schema/runbook/runbook.ts'
import { formatCount, formatExactMs } from '#schema/values.ts'
import {
  branchesOf,
  backupLeaves,
  failoverLeaves,
  faultCommandsOf,
  type LeafStep,
  methodLeaves,
  rollbackLeaves,
} from '#schema/runbook/runbook-steps.ts'
import { formatExactPercent } from '#report/format/format-metrics.ts'
import { describeDuration } from '#plan/cases/estimate.ts'
import { casesOf, type RunbookCase, runbooksToRun } from '#plan/runbook/cases.ts'
import { durationOf } from '#plan/runbook/duration.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import { describeTopology } from '#plan/topology/describe-topology.ts'
import type { LoadedRunbook } from '#plan/runbook/validate.ts'
import { faultOf, touchedBy } from '#chaos/library.ts'
import { appsOf, describeStack } from '#extensions/registry.ts'
import { redactRunbook, runbookRedactor } from '#evidence/redaction.ts'
import { shellQuote } from '#util/shell-quote.ts'
import type { Redact } from '#util/secrets.ts'
import { wrapWords } from '#util/text-table.ts'
import { targetName } from '#schema/topology/service.ts'
import { describeAbortConditions } from './abort/abort-conditions.ts'
import type { Access } from '#extensions/stack.ts'

const eventDescriptions: Readonly<Record<AwaitedEvent, string>> = {
  suspected: 'the primary is suspected to have failed',
  'failover-complete': 'a new primary has taken over',
  'write-acked': 'a write sent after the last fault or operator command is acked',
  steady: 'the steady-state hypothesis is met in each area',
  resynced: 'every replica streams from the primary and every service is running',
  'home-primary': 'the home region is primary',
}

/** Formats 90,000 as `1 min 30 s`. */
function formatMinutes(ms: number): string {
  const seconds = Math.ceil(ms / 1000)
  const [minutes, rest] = [Math.floor(seconds / 60), seconds % 60]
  return minutes === 0 ? `${rest} s` : rest === 0 ? `${minutes} min` : `${minutes} min ${rest} s`
}

function describeFaultDuration(fault: FaultSpec): string {
  if (isPermanent(fault)) return 'lasts until the final reads are done'
  return fault.for === undefined
    ? 'lasts until healed, or for at most one minute after the drill is killed'
    : `always healed after ${formatExactMs(fault.for)}`
}

/** Matches the characters that a shell treats as part of a word, although they look like a space or like nothing. */
const invisible = /(?! )[\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/gu

function commandLines(label: string, command: string | readonly string[]): readonly string[] {
  const script = typeof command === 'string' ? command : command.map(shellQuote).join(' ')
  const visible = script.replaceAll(invisible, (sign) => `\\u{${sign.codePointAt(0)!.toString(16)}}`)
  return visible.split('\n').map((line, index) => `${index === 0 ? `${label}:` : ' '.repeat(label.length + 1)} ${line}`)
}

/** The step's commands in full, unless its title already shows them exactly. */
function commandsOf(step: SingleStep): readonly string[] {
  if (step.exec === undefined)
    return Object.entries(faultCommandsOf(step) ?? {}).flatMap(([label, script]) => commandLines(label, script))
  const lines = commandLines('command', step.exec.command)
  return lines.length === 1 && titleOf(step).endsWith(lines[0]!.slice('command'.length)) ? [] : lines
}

function describeTargets(topology: Topology, targets: readonly string[]): string {
  return targets.map((target) => withoutImplicitRegion(topology, target)).join(', ')
}

function detailsOf(topology: Topology, step: SingleStep): readonly string[] {
  if (step.skipped !== undefined) return [`skipped: ${step.skipped}`]
  const custom = step.exec ?? step.http
  if (custom !== undefined) {
    const required = Object.entries({ ...(step.http && { status: '2xx' }), ...custom.expect }).map(([name, value]) =>
      name === 'output' || name === 'body' ? `${name} contains "${value}"` : `${name} ${value}`,
    )
    return [`requires: ${required.join(', ')}; fails after ${formatExactMs(custom.within)}`]
  }
  if (step.fault !== undefined) {
    const fault = nominalTarget(topology, step.fault)
    const handler = faultOf(topology, step.fault.kind)
    return [
      ...(hasRole(step.fault)
        ? [`target: resolved at injection, for example ${withoutImplicitRegion(topology, fault.target)}`]
        : []),
      `effect: ${withoutImplicitRegion(topology, handler.describe?.(topology, fault) ?? handler.summary)}`,
      `affects: ${describeTargets(topology, touchedBy(topology, fault))}`,
      `${describeFaultDuration(step.fault)}${step.fault.background ? '; in the background' : ''}`,
      ...(fault.kind === 'database-failover'
        ? [`may restart: ${describeTargets(topology, appsOf(topology).map(targetName))}`]
        : []),
    ]
  }
  if (step['wait-for'] !== undefined) {
    const { event, within } = step['wait-for']
    return [
      `until ${event === undefined ? 'the probe fires' : eventDescriptions[event]}; fails after ${formatExactMs(within)}`,
    ]
  }
  if (step.expect !== undefined && step.action === undefined) {
    const { failed, acked, from } = step.expect
    return [
      ...(failed === undefined ? [] : [`requires: at most ${failed} operations fail during this step`]),
      ...(acked === undefined ? [] : [`requires: at most ${acked} writes are acked during this step`]),
      ...(from === undefined ? [] : [`counts only the clients in ${from.join(', ')}`]),
    ]
  }
  if (step.action !== undefined)
    return [
      `an operator command moves the primary${step.action['accept-data-loss'] ? ', even if acked writes are lost' : ''}`,
      ...(step.expect
        ? [`requires: at most ${step.expect.failed} operations fail until the next action or fault`]
        : []),
    ]
  return []
}

function stepLines(topology: Topology, leaf: LeafStep, label: string, indent: string): readonly string[] {
  const inner = `${indent}${' '.repeat(label.length + 1)}`
  const details = [...commandsOf(leaf.step), ...detailsOf(topology, leaf.step)]
  if (leaf.step.notes !== undefined) details.unshift(`notes: ${leaf.step.notes}`)
  return [
    `${indent}${label} ${withoutImplicitRegion(topology, titleOf(leaf.step))}`,
    ...details.map((line) => `${inner}${line}`),
  ]
}

function methodLines({ topology, method }: Runbook): readonly string[] {
  return method.flatMap((step, index) => {
    const label = `${String(index + 1).padStart(2)}.`
    const path = ['method', index]
    if (step.parallel === undefined) return stepLines(topology, { path, at: '', step, before: null }, label, '  ')
    const branches = branchesOf(step, path).flatMap((branch, number) =>
      branch.flatMap((leaf, within) =>
        stepLines(topology, leaf, branch.length === 1 ? `${number + 1})` : `${number + 1}.${within + 1})`, '      '),
      ),
    )
    const notes = step.notes === undefined ? [] : [`      notes: ${step.notes}`]
    return [`  ${label} In parallel:`, ...notes, ...branches]
  })
}

function caseLines({ name, isSelected, provider, skipped, runbook }: RunbookCase): readonly string[] {
  if (!isSelected) return ['', `case ${name}: ${describeOmission(provider)}`]
  if (runbook.case?.isAtRest)
    return [
      '',
      `case ${name}`,
      '  The same fault and recovery, without load, alerts, holds to decide or a failback. The app is held still, and',
      '  all its data is compared before and after. Your scripts and manual tasks run in both cases.',
    ]
  return skipped === undefined
    ? ['', `case ${name}`, ...methodLines(runbook)]
    : ['', `case ${name}: skipped: ${skipped}`]
}

function listLines({ topology }: Runbook, leaves: readonly LeafStep[]): readonly string[] {
  return leaves.flatMap((leaf, index) => stepLines(topology, leaf, `${String(index + 1).padStart(2)}.`, '  '))
}

function describeObjectives({ objectiveSources = [], 'steady-state-hypothesis': hypothesis }: Runbook): string {
  const limits = objectiveSources.filter(({ name, status }) => status === 'applied' && !(name in hypothesis))
  return limits.map(({ name, limit }) => `${name} ${limit}`).join('; ') || 'none (measure only)'
}

function adviceLines(advice: RunbookAdvice, redact: Redact): readonly string[] {
  const paragraphs = {
    background: advice.background,
    'expected behavior': advice.expected,
    'if the drill fails': advice['if-it-fails'],
    variations: advice.variations,
  }
  const lines = Object.entries(paragraphs).flatMap(([heading, text]) =>
    text === undefined ? [] : ['', heading, ...wrapWords('  ', redact(text))],
  )
  const response = advice['manual-response']
  if (response === undefined) return lines
  const steps = response.flatMap((text, index) => wrapWords(`  ${String(index + 1).padStart(2)}. `, redact(text)))
  return [...lines, '', 'manual response to a real failure', ...steps]
}

/** @param secrets the stack's passwords, which a step may repeat */
export function renderPlan(
  { name, runbook: stated, advice = {} }: LoadedRunbook,
  secrets: readonly string[] = [],
  access?: Access,
): string {
  const redact = runbookRedactor(stated, secrets)
  const runbook = redactRunbook(stated, redact)
  const metadata = { description: runbook.description?.trim(), tags: runbook.tags.join(', ') }
  const { load, 'steady-state-hypothesis': hypothesis, 'abort-when': conditions } = runbook
  const parameters = parameterValues(runbook)
  const { minMs, maxMs } = durationOf(runbook)
  const estimate = describeDuration(runbooksToRun(runbook))
  const questions = methodLeaves(runbook).filter(({ step }) => step.manual !== undefined)
  const row = (title: string, text: string): string => `${title.padEnd(12)} ${text}`
  const sources = [...describeAppliedSources(runbook.objectiveSources), ...describeUnapplied(runbook.objectiveSources)]
  const parameterLines = Object.entries(runbook.parameters).map(([key, parameter]) => {
    const about =
      typeof parameter === 'object' && parameter.description !== undefined ? `  (${parameter.description})` : ''
    return `  ${key} = ${String(parameters[key])}${about}`
  })
  return [
    `${runbook.title} (${name}): dry run`,
    '',
    ...Object.entries(metadata).flatMap(([key, text = '']) => (text === '' ? [] : [row(key, text)])),
    row('world', describeTopology(runbook.topology, describeStack(runbook.topology).summary)),
    row(
      'load',
      `${runbook.adjustable ? 'up to ' : ''}${load.rate}/s${load.ramp ? ` (ramping from ${load.ramp.from}/s over ${formatExactMs(load.ramp.over)})` : ''}, ${Math.round(load.reads * 100)} % reads, workload ${load.workload}${load.consistency === undefined ? '' : ` at ${load.consistency}`}${load.from.join() === implicitRegion ? '' : `, from ${load.from.join(', ')}`}; timeout ${formatExactMs(load.timeout)}`,
    ),
    row(
      'steady state',
      `success >= ${formatExactPercent(hypothesis['success-rate'])}, p99 <= ${formatExactMs(hypothesis.p99)}`,
    ),
    ...(estimate === null ? [] : [row('estimate', estimate)]),
    ...describeProviders(runbook.cases ?? []).map((text) => row('provider', text)),
    row('objectives', describeObjectives(runbook)),
    ...sources.map((text) => row('', text)),
    row(
      'aborts when',
      conditions === undefined
        ? 'no abort-when: only Ctrl-C or a failed step ends it early'
        : describeAbortConditions(conditions).join('; '),
    ),
    ...(parameterLines.length === 0 ? [] : ['', 'parameters (override with --set name=value)', ...parameterLines]),
    ...(access?.lines.length ? ['', access.title, ...access.lines.map((line) => `  ${line}`)] : []),
    ...(runbook.cases === undefined ? ['', 'method', ...methodLines(runbook)] : casesOf(runbook).flatMap(caseLines)),
    ...(runbook.backup?.length ? ['', 'backup', ...listLines(runbook, backupLeaves(runbook))] : []),
    ...(runbook.failover === undefined ? [] : ['', 'failover', ...listLines(runbook, failoverLeaves(runbook))]),
    '',
    `rollback (always runs${runbook.cases === undefined ? '' : ', after each case'})`,
    ...listLines(runbook, rollbackLeaves(runbook)),
    '  then any remaining faults are healed and the load stops',
    '',
    row(
      'duration',
      `at least ${formatMinutes(minMs)}, at most ${formatMinutes(maxMs)}${questions.length === 0 ? '' : `, plus the time to answer ${formatCount(questions.length, 'question')}`}; excludes starting the world`,
    ),
    ...adviceLines(advice, redact),
  ]
    .map(toLogEntry)
    .join('\n')
}
