// The default terminal output: what happened, why, what was not tested, and what to type next.
import { isDeepStrictEqual } from 'node:util'
import { presentationOf, featureReports } from '#extensions/registry.ts'
import type { SummaryRow } from '#extensions/report.ts'
import { isStackFrame } from '#judge/measure/services/error-lines.ts'
import { type CaseResult, dataSetJournals, type Journal, worstVerdict, listedCases } from '#schema/journal/journal.ts'
import { formatCount, formatList, formatMs } from '#schema/values.ts'
import { plainScreen, type Screen, type Style } from '#world/host/terminal.ts'
import { describeProviders, suspectOf, wasLeftOut } from '../content/cases.ts'
import { doubtsOf, gapsOf, hasNoMeasurements, hasNotBegun, stoppingRuleOf } from '../content/scope.ts'
import { summarizeConsistency, summarizeTables } from '../content/consistency.ts'
import { toSentence } from '../content/content.ts'
import { diagnosesOf, type DiagnosisSummary, totalMs } from '../content/diagnosis.ts'
import { fixesOf, fixesOfCases } from '../content/fixes.ts'
import { busyMachineWarning } from '../format/format.ts'
import { faultRowsOf, textOfRow } from '../content/fault-rows.ts'
import { proofFacts } from '../content/proof.ts'
import { describeImpacts } from '../content/impacts.ts'
import { leadOf, plannedFaults, withoutImplicitRegion } from '../content/lead.ts'
import { describeContainerExits } from '../content/measurement-warnings.ts'
import { unappliedFacts } from '../content/objective-sources.ts'
import { itemRows, labelFirst, type Level, renderRows, renderVerdict, type Row } from '../content/rows.ts'
import { labelOfRule } from '../content/state.ts'
import {
  isAppDrill,
  isRecoveryObjective,
  noWriteLost,
  sentenceOf,
  type Statement,
  statementsOf,
} from '../content/statements.ts'
import { summarizeSteering } from '../content/steering.ts'
import { overviewCovering, overviewOf } from '../overview.ts'
import { limitsDowntime } from '../content/rules.ts'

/** A case, a runbook of a suite, or a run of an experiment. `error` stands for a drill that could not run. */
export interface NamedResult {
  readonly name: string
  readonly status: CaseResult['status'] | 'error'
  readonly reason?: string | undefined
  readonly journal?: Journal | undefined
}

export interface SummaryContext {
  /** The command that opens the report. */
  readonly report: string
  /** The command that prints all results. */
  readonly details?: string
  /** The further files that the drill has written. */
  readonly files?: readonly { readonly label: string; readonly path: string }[]
  /** The command that repeats the drill, without a selection of cases. */
  readonly rerun?: string | undefined
  /** Warnings about files that were modified after the drill. */
  readonly changed?: readonly string[]
  readonly screen?: Screen
}

const maxPhases = 3
const maxLogLines = 3
/** The label of the row about an interruption. */
const endedEarly = 'ended early'

const levelOf = ({ status }: NamedResult): Level => (wasLeftOut(status) ? 'not-applicable' : status)
const rowOf = (statement: Statement): Row => ({
  level: statement.status,
  label: statement.id,
  text: withoutImplicitRegion(sentenceOf(statement)),
})
const unique = (rows: readonly Row[]): Row[] => [...new Map(rows.map((row) => [JSON.stringify(row), row])).values()]
const includesRow = (rows: readonly Row[], row: Row): boolean => rows.some((other) => isDeepStrictEqual(other, row))
const commandRow = (label: string, text: string): Row => ({ label, text, style: 'cyan', isCommand: true })

const settingOf = (setting: string | null): string | undefined =>
  setting === null ? undefined : `(setting: ${setting})`

function phaseRows({ rows }: DiagnosisSummary): readonly Row[] {
  const durationWidth = Math.max(...rows.map(({ duration }) => duration.length))
  const phaseWidth = Math.max(...rows.map(({ phase }) => phase.length))
  const phases = rows.map(({ duration, phase, setting, evidence }) => ({
    label: '',
    text: `${duration.padStart(durationWidth)}  ${phase.padEnd(phaseWidth)} `,
    aside: settingOf(setting) ?? evidence,
  }))
  return [{ label: '', text: 'The outage had these phases:' }, ...phases]
}

/** Every cause of a missed objective, in full, and the phases of an outage that was too long. */
function causeRows(journal: Journal): readonly Row[] {
  if (hasNoMeasurements(journal)) return []
  const diagnoses = dataSetJournals(journal).flatMap((dataSet) => diagnosesOf(dataSet).main)
  const explaining = diagnoses.filter(({ explainsMiss }) => explainsMiss)
  const { causes = [], observations = [] } = Object.groupBy(
    explaining.flatMap(({ sentences }) => sentences),
    ({ isCause }) => (isCause ? 'causes' : 'observations'),
  )
  const rowsOf = (sentences: typeof causes): readonly Row[] =>
    unique(sentences.map(({ text, setting }) => ({ label: '', text, aside: settingOf(setting) })))
  const metDowntimeLimit = statementsOf(journal).others.some(limitsDowntime) && journal.interruption === null
  const outage = isAppDrill(journal) || metDowntimeLimit ? undefined : explaining.find(({ rows }) => rows.length > 1)
  const shown = observations.filter(({ quotesApp }) => quotesApp === true || causes.length === 0)
  return [...rowsOf(causes), ...(outage ? phaseRows(outage) : []), ...rowsOf(shown)]
}

function featureRows(journal: Journal): readonly SummaryRow[] {
  return featureReports().flatMap((report) => report.rows?.(journal) ?? [])
}

function explainingRows(journal: Journal, rule: string): readonly Row[] {
  return featureRows(journal)
    .filter(({ explains }) => explains === rule)
    .map((row) => ({ ...row, style: 'dim' }))
}

/** The longest phases of an outage that met its limit, if they have names and cover most of it. */
function breakdownRows(journal: Journal, { id: rule }: Statement): readonly Row[] {
  const { incidents, rto } = journal
  if (explainingRows(journal, rule).length > 0) return []
  const phases = incidents.find(({ id }) => id === rto.incident)?.diagnosis?.phases ?? []
  const named = [...Map.groupBy(phases, ({ name }) => name)].filter(([name]) => name !== null)
  const longest = named.toSorted(([, left], [, right]) => totalMs(right) - totalMs(left)).slice(0, maxPhases)
  const otherMs = totalMs(phases) - totalMs(longest.flatMap(([, phaseSpans]) => phaseSpans))
  if (otherMs >= totalMs(phases) / 2) return []
  const parts = named
    .filter((group) => longest.includes(group))
    .map(([name, phaseSpans]) => `${name} (${formatMs(totalMs(phaseSpans))})`)
  return [{ label: '', text: `Most of that time went to ${formatList(parts)}.`, style: 'dim' }]
}

/**
 * Shows log lines for the first container exit only, because it often causes the other exits. A failed app drill gets
 * no rows, because its diagnosis already describes the exits.
 */
function exitRows(journal: Journal): readonly Row[] {
  const [first] = describeContainerExits(journal)
  if (first === undefined || (isAppDrill(journal) && journal.verdict === 'fail')) return []
  const others = journal.containerExits!.slice(1).map(({ container }) => container)
  // Prefer messages to the frames and brackets of a stack trace.
  const messages = first.lines.filter((line) => /^[^\s}]/.test(line) && !isStackFrame(line))
  const log = (messages.length > 0 ? messages : first.lines).slice(-maxLogLines)
  return [
    {
      level: 'warning',
      label: 'exit',
      text: withoutImplicitRegion(`${first.text}.${others.length > 0 ? ` ${formatList(others)} also exited.` : ''}`),
    },
    ...log.map((line): Row => ({ label: '', text: `| ${line.trim()}`, style: 'dim' })),
  ]
}

function doubtRows(journal: Journal): readonly Row[] {
  if (stoppingRuleOf(journal) !== undefined) return []
  const findings = doubtsOf(journal).map(({ id, reason }): Row => ({ level: 'warning', label: id, text: reason }))
  return [...exitRows(journal), ...findings]
}

function problemRows(journal: Journal): readonly Row[] {
  const { problems } = statementsOf(journal)
  const rows = (hasNotBegun(journal) ? problems.filter(({ status }) => status === 'fail') : problems).map(rowOf)
  if (journal.interruption === null || stoppingRuleOf(journal) !== undefined) return rows
  const early: Row = { level: 'unknown', label: endedEarly, text: journal.interruption }
  return journal.verdict === 'fail' ? [...rows, early] : [early, ...rows]
}

/** One row for each fault. It omits a cause that the summary states anyway. */
function faultRows(journal: Journal): readonly Row[] {
  const stated = causeRows(journal).map(({ text }) => withoutImplicitRegion(text))
  const rows = faultRowsOf(journal).map(({ cause, ...row }) => ({
    label: row.label,
    text: textOfRow({ ...row, cause: stated.includes(cause ?? '') ? undefined : cause }),
  }))
  if (rows.length > 0 || plannedFaults(journal).length === 0 || journal.exercise) return rows
  return [{ label: 'Fault', text: toSentence(leadOf(journal).event) }]
}

function otherRows(journal: Journal): readonly Row[] {
  if (hasNoMeasurements(journal)) return []
  const { main = [], minor = [] } = Object.groupBy(statementsOf(journal).others, ({ id, status }) =>
    presentationOf({ id }).isHeadline || status !== 'pass' ? 'main' : 'minor',
  )
  const rows = main.flatMap((statement) => [
    rowOf(statement),
    ...(limitsDowntime(statement) ? breakdownRows(journal, statement) : []),
  ])
  if (minor.length === 1) rows.push(rowOf(minor[0]!))
  if (minor.length > 1)
    rows.push({ level: 'pass', label: 'others', text: `The drill also met its ${minor.length} other objectives.` })
  for (const text of summarizeConsistency(journal)) rows.push({ label: 'Consistency', text })
  for (const text of summarizeSteering(journal)) rows.push({ label: 'Steering', text })
  return rows
}

/** The rows that follow the result of a rule. */
function detailRows(journal: Journal, id: string): readonly Row[] {
  const details = presentationOf({ id }).details?.(journal) ?? []
  return [...explainingRows(journal, id), ...itemRows('', details)]
}

function drillRows(journal: Journal): readonly Row[] {
  const fixes = fixesOf(journal).map((fix): Row => ({ ...fix, label: '', style: 'cyan' }))
  const results = [...problemRows(journal), ...otherRows(journal)]
  const relabel = (row: Row): Row => ({ ...row, label: labelOfRule(journal, row.label) })
  const added = featureRows(journal)
    .filter(({ explains, isAside }) => explains === undefined && !isAside)
    .filter(({ isOnlyForPass }) => !isOnlyForPass || journal.verdict === 'pass')
  return [
    ...added.filter(({ isFirst }) => isFirst),
    ...faultRows(journal),
    ...results.flatMap((row) => [relabel(row), ...detailRows(journal, row.label)]),
    ...doubtRows(journal).map(relabel),
    ...added.filter(({ isFirst }) => !isFirst),
    ...labelFirst('Why', causeRows(journal)),
    ...labelFirst('Fix', fixes),
    ...summarizeTables(journal).map(([label, text]) => ({ label, text })),
  ]
}

/**
 * The rows of a result's fixes. A fix that an earlier result already shows is replaced by a reference to it. Fixes with
 * code snippets are left out, because they are printed after the list of results.
 */
function fixRows(journal: Journal, earlier: readonly NamedResult[]): readonly Row[] {
  const sentences = fixesOf(journal).filter(({ instructions }) => instructions === undefined)
  const rows = sentences.map(({ text }): Row => {
    const first = earlier.find((result) => result.journal && fixesOf(result.journal).some((fix) => fix.text === text))
    return {
      label: '',
      text: first === undefined ? `Fix: ${text}` : `Fix: The fix for ${first.name} applies here too.`,
      style: 'cyan',
    }
  })
  return unique(rows)
}

function snippetRows(results: readonly NamedResult[]): readonly Row[] {
  return fixesOfCases(results.flatMap(({ journal }) => journal ?? []))
    .filter(({ fix }) => fix.instructions !== undefined)
    .map(({ fix }) => ({ ...fix, label: 'Fix', style: 'cyan' }))
}

const inlineStyles: Partial<Record<Level, Style>> = { pass: 'none', fail: 'red' }

/** Removes a row's label, so that it appears as a continuation line below the name of its case. */
function inline(row: Row): Row {
  const style = row.style ?? inlineStyles[row.level ?? 'pass'] ?? 'yellow'
  const text = row.label === endedEarly ? `The drill ended early: ${row.text}` : row.text
  return { label: '', text, style }
}

/** The reasons for the verdict, followed by the recovery time if that is not among them. */
function resultRows(journal: Journal): readonly Row[] {
  const problems = problemRows(journal).map((row) =>
    presentationOf({ id: row.label }).isSelfExplanatory || row.label === endedEarly
      ? inline(row)
      : { ...inline(row), aside: `(rule ${row.label})` },
  )
  const others = statementsOf(journal).others.filter(({ id, status, text }) => {
    if (isRecoveryObjective({ id })) return status !== 'not-applicable'
    return journal.verdict === 'pass' && presentationOf({ id }).isHeadline && text !== noWriteLost
  })
  const isAboutData = ({ id }: Statement): number => Number(journal.isAtRest === true && id === 'parts-survive')
  const dataFirst = others.toSorted((left, right) => isAboutData(right) - isAboutData(left))
  return [...problems, ...dataFirst.map(rowOf).map(inline)]
}

/**
 * The rows of one result. The first row can stand alone as a one-line summary.
 * @param shownOnce warnings to omit, because they are printed once after the list
 */
function namedRows(
  result: NamedResult,
  shownOnce: readonly Row[] = [],
  earlier: readonly NamedResult[] = [],
): readonly Row[] {
  const { name, status, reason = '', journal } = result
  const first = { level: levelOf(result), label: name }
  if (journal === undefined)
    return [{ ...first, text: toSentence(`It ${status === 'skipped' ? 'was skipped' : 'did not run'}: ${reason}`) }]
  const cases = listedCases(journal)
  if (cases !== undefined) return [{ ...first, text: `Of its cases, ${countResults(cases)}.` }]
  const [main = { text: 'It has no objective.' }, ...results] = resultRows(journal)
  const rows: Row[] = [{ ...main, ...first }, ...results]
  for (const { label, text } of faultRows(journal)) rows.push({ label: '', text: `${label}: ${text}`, style: 'dim' })
  if (journal.verdict !== 'pass')
    rows.push(
      ...causeRows(journal).map((row, index) => (index === 0 ? { ...row, text: `Why: ${row.text}` } : row)),
      ...fixRows(journal, earlier),
    )
  const doubts = doubtRows(journal).filter((row) => !includesRow(shownOnce, row))
  return [...rows, ...doubts.map(inline)]
}

/**
 * A single row that states in which cases no write was lost. A case with any problem other than a slow recovery is left
 * out, because the statement could be misleading there.
 */
function intactWritesRows(results: readonly NamedResult[]): readonly Row[] {
  const ran = results.flatMap(({ name, journal }) => (journal ? { name, journal } : []))
  const isAboutRecovery = ({ id, status }: Statement): boolean =>
    status === 'fail' && presentationOf({ id }).subject === 'recovery'
  const intact = ran.filter(({ journal }) => {
    const { problems, others } = statementsOf(journal)
    return problems.every(isAboutRecovery) && others.some(({ text }) => text === noWriteLost)
  })
  if (intact.length === 0) return []
  const scope = intact.length === ran.length ? '' : ` in ${formatList(intact.map(({ name }) => name))}`
  const tables = [...new Set(intact.flatMap(({ journal }) => journal.keyTables?.verified ?? []))]
  const place = `the ${tables.length === 1 ? 'table' : 'tables'} ${formatList(tables)}`
  const aside = tables.length === 0 ? undefined : `firedrill looked up each one in ${place}.`
  return [{ label: 'Writes', text: toSentence(noWriteLost + scope), aside }]
}

/** The rows of all results. A warning that applies to every result that ran follows the list once. */
function listRows(results: readonly NamedResult[]): readonly Row[] {
  const selected = results.filter(({ status }) => status !== 'not-selected')
  const [first = [], ...others] = selected.flatMap(({ journal }) => (journal ? [doubtRows(journal)] : []))

  const ofCode = [first, ...others].flat().filter(({ label }) => presentationOf({ id: label }).isShownOnce)
  const shared = first.filter(
    (row) => row.level && others.length > 0 && others.every((other) => includesRow(other, row)),
  )
  return [
    ...selected.flatMap((result, index) => namedRows(result, [...shared, ...ofCode], selected.slice(0, index))),
    ...intactWritesRows(selected),
    ...unique([...shared, ...ofCode.slice(0, 1)]).map((row) => ({ ...row, label: 'warning' })),
    ...snippetRows(selected),
  ]
}

/** The line that appears as soon as a case, a runbook or a run has ended. */
export function renderResultLine(result: NamedResult, screen: Screen): string {
  const row = result.journal && overviewCovering(result.journal)?.caseRow(result.journal)
  if (row !== undefined) return renderRows([row], screen, 24).join('\n')
  return renderRows(namedRows(result).slice(0, 1), screen, 16).join('\n')
}

function countResults(results: readonly NamedResult[]): string {
  const words = { error: 'did not run', fail: 'failed', unknown: 'unknown', pass: 'passed', skipped: 'skipped' }
  const counts = Object.entries(words).flatMap(([wanted, word]) => {
    const { length } = results.filter(({ status }) => status === wanted)
    return length === 0 ? [] : `${length} ${word}`
  })
  return counts.join(', ')
}

function scopeRows(journals: readonly Journal[]): readonly Row[] {
  const unapplied = journals.flatMap(({ objectiveSources }) => unappliedFacts(objectiveSources))
  const providers = describeProviders(journals.flatMap(({ cases = [] }) => cases))
  return [
    ...proofFacts(...journals),
    ...unique(unapplied),
    ...providers.map((text) => ({ label: 'Provider', text: `${text}.` })),
    ...itemRows('Not tested', gapsOf(...journals)),
  ]
}

function retryRows(journal: Journal, rerun: string | undefined): readonly Row[] {
  const { verdict } = journal
  const cases = listedCases(journal) ?? []
  if (verdict === 'pass' || rerun === undefined) return []
  const [first, second] = cases.filter(({ status }) => status === 'fail' || status === 'unknown')
  if (first === undefined) {
    const isRestOnly = journal.isAtRest && journal.cases?.some(({ status }) => status === 'not-selected')
    return [commandRow('Retry', isRestOnly ? `${rerun} --case ${journal.case}` : rerun)]
  }
  const suspect = suspectOf(first, cases)
  const rows = [commandRow('Retry', `${rerun} --case ${suspect === undefined ? '' : `${suspect},`}${first.name}`)]
  if (second !== undefined && overviewOf(journal) === undefined) rows.push(commandRow('Retry all', `${rerun} --failed`))
  if (suspect === undefined) return rows
  const doubt = `${first.name} may have gone wrong only because ${suspect} ran before it.`
  return [{ level: 'warning', label: suspect, text: doubt }, ...rows]
}

/** Renders the summary, without a trailing newline. */
export function renderTerminalSummary(journal: Journal, context: SummaryContext): string {
  const { report, details, files = [], rerun, changed = [], screen = plainScreen } = context
  const { verdict, title } = journal
  const cases = listedCases(journal)
  const asides = [
    ...featureRows(journal)
      .filter(({ isAside }) => isAside)
      .map(({ text }) => text),
    countResults(cases ?? []),
    describeImpacts(journal),
    busyMachineWarning(journal) === null ? '' : 'the machine was busy',
  ]
  const more = changed.length > 1 ? ` (and ${changed.length - 1} more)` : ''
  const changes = changed.slice(0, 1).map((text): Row => ({ level: 'error', label: 'changed', text: text + more }))
  const commands = [...retryRows(journal, rerun), commandRow('Report', report)]
  commands.push(...files.map(({ label, path }) => commandRow(label, path)))
  if (details !== undefined) commands.push(commandRow('Details', details))
  const overview = overviewOf(journal)
  if (overview !== undefined) return overview.summary(journal, changes, commands, screen)
  const results = cases === undefined ? drillRows(journal) : listRows(cases)
  return [
    ...renderVerdict(verdict, title, asides.filter(Boolean).join(' · '), screen),
    ...renderRows([...changes, ...results, ...scopeRows([journal]), ...commands], screen),
  ].join('\n')
}

/** @param reports the commands that open the reports worth reading */
export function renderSuiteSummary(
  runbooks: readonly NamedResult[],
  reports: readonly string[],
  screen: Screen = plainScreen,
): string {
  const results = runbooks.flatMap(
    (runbook): NamedResult | readonly NamedResult[] =>
      listedCases(runbook.journal ?? {})?.map((caseResult) => ({
        ...caseResult,
        name: `${runbook.name} ${caseResult.name}`,
      })) ?? runbook,
  )
  const verdict = worstVerdict(runbooks.map(({ journal }) => journal?.verdict ?? 'error'))
  const rows = [
    ...listRows(results),
    ...scopeRows(runbooks.flatMap(({ journal }) => journal ?? [])),
    ...labelFirst(
      'Report',
      reports.map((text) => commandRow('', text)),
    ),
  ]
  const title = `Suite of ${formatCount(runbooks.length, 'runbook')}`
  return [...renderVerdict(verdict, title, countResults(runbooks), screen), ...renderRows(rows, screen)].join('\n')
}
