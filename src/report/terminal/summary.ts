// The default terminal output: what happened, why, what was not tested, and what to type next.
import { isDeepStrictEqual } from 'node:util'
import { isStackFrame } from '#judge/measure/services/error-lines.ts'
import { unackedPartialWrites } from '#judge/rules/key-tables.ts'
import { noLoss } from '#judge/rules/objectives/loss.ts'
import { type CaseResult, dataSetJournals, type Journal, worstVerdict } from '#schema/journal/journal.ts'
import { isRateLowered } from '#schema/runbook/calibration.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { plainScreen, type Screen } from '#world/host/terminal.ts'
import { caseJournals, describeOmission, describeProviders, suspectOf } from '../content/cases.ts'
import { doubtsOf, untestedIn } from '../content/caveats.ts'
import { summarizeConsistency, summarizeTables } from '../content/consistency.ts'
import { diagnosesOf, type DiagnosisSummary, totalMs } from '../content/diagnosis.ts'
import { exerciseFacts } from '../content/exercise.ts'
import { formatRestored } from '../format/format-metrics.ts'
import { fixesOf, fixesOfCases } from '../content/fixes.ts'
import { busyMachineWarning, truncate } from '../format/format.ts'
import { describeImpacts } from '../content/impacts.ts'
import { withoutImplicitRegion } from '../content/lead.ts'
import { mapCaseRow, renderMapSummary } from '../content/map-summary.ts'
import { describeContainerExits } from '../content/measurement-warnings.ts'
import { describeAppliedSources, unappliedFacts } from '../content/objective-sources.ts'
import { type Level, renderRows, renderVerdict, type Row } from '../content/rows.ts'
import { isAppDrill, type Statement, statementsOf } from '../content/statements.ts'
import { summarizeSteering } from '../content/steering.ts'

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
  /** The command that repeats the drill, without a selection of cases. */
  readonly rerun?: string | undefined
  /** Warnings about files that were modified after the drill. */
  readonly changed?: readonly string[]
  readonly screen?: Screen
}

/** A PASS that is too long omits phases and tables, and gives each warning one row. */
type Form = 'full' | 'compact'

const maxPassRows = 8
const maxPhases = 3
const maxEvidenceLength = 45
const maxLogLines = 3
const maxLogLength = 160
/** A passed objective without its own row is only named. */
const mainObjectives = new Set(['app-recovery', 'rto', 'rpo', 'region-return'])

const levelOf = ({ status }: NamedResult): Level =>
  status === 'skipped' || status === 'not-selected' ? 'not-applicable' : status
const rowOf = ({ id, status, text, limit }: Statement): Row => ({ level: status, label: id, text, aside: limit })
const withLimit = ({ text, limit }: Statement): string => (limit === undefined ? text : `${text} ${limit}`)
const unique = (rows: readonly Row[]): Row[] => [...new Map(rows.map((row) => [JSON.stringify(row), row])).values()]
const includesRow = (rows: readonly Row[], row: Row): boolean => rows.some((other) => isDeepStrictEqual(other, row))
const labelFirst = (label: string, rows: readonly Row[]): Row[] =>
  rows.map((row, index) => ({ ...row, label: index === 0 ? label : '' }))

const settingOf = (setting: string | null): string | undefined =>
  setting === null ? undefined : `(setting: ${setting})`

function phaseRows({ rows }: DiagnosisSummary): readonly Row[] {
  const durationWidth = Math.max(...rows.map(({ duration }) => duration.length))
  const phaseWidth = Math.max(...rows.map(({ phase }) => phase.length))
  return rows.map(({ duration, phase, setting, evidence }) => ({
    label: '',
    text: `${duration.padStart(durationWidth)}  ${phase.padEnd(phaseWidth)} `,
    aside: settingOf(setting) ?? truncate(evidence, maxEvidenceLength),
  }))
}

/** Every cause of a missed objective, in full, and the phases of an outage that was too long. */
function causeRows(journal: Journal): readonly Row[] {
  const diagnoses = dataSetJournals(journal).flatMap((own) => diagnosesOf(own).main)
  const explaining = diagnoses.filter(({ explainsMiss }) => explainsMiss)
  const { causes = [], observations = [] } = Object.groupBy(
    explaining.flatMap(({ sentences }) => sentences),
    ({ isCause }) => (isCause ? 'causes' : 'observations'),
  )
  const rowsOf = (sentences: typeof causes): readonly Row[] =>
    unique(sentences.map(({ text, setting }) => ({ label: '', text, aside: settingOf(setting) })))
  const outage = isAppDrill(journal) ? undefined : explaining.find(({ rows }) => rows.length > 1)
  const shown = observations.filter(({ quotesApp }) => quotesApp === true || causes.length === 0)
  return [...rowsOf(causes), ...(outage ? phaseRows(outage) : []), ...rowsOf(shown)]
}

/** The longest phases of an outage that met its limit, if they have names and cover most of it. */
function breakdownRows({ incidents, rto }: Journal): readonly Row[] {
  const phases = incidents.find(({ id }) => id === rto.incident)?.diagnosis?.phases ?? []
  const named = [...Map.groupBy(phases, ({ name }) => name)].filter(([name]) => name !== null)
  const longest = named.toSorted(([, left], [, right]) => totalMs(right) - totalMs(left)).slice(0, maxPhases)
  const otherMs = totalMs(phases) - totalMs(longest.flatMap(([, own]) => own))
  if (otherMs >= totalMs(phases) / 2) return []
  const parts = named
    .filter((group) => longest.includes(group))
    .map(([name, own]) => `${name} ${formatMs(totalMs(own))}`)
  if (otherMs >= 1) parts.push(`other ${formatMs(otherMs)}`)
  return [{ label: '', text: parts.join(' · '), style: 'dim' }]
}

/** If a heal caused the worst outage, that of the fault would otherwise not be shown. */
function faultRtoRows(journal: Journal): readonly Row[] {
  const { incidents, rto } = journal
  if (incidents.find(({ id }) => id === rto.incident)?.cause !== 'heal') return []
  return incidents.flatMap((incident, index) => {
    const { text } = formatRestored(journal, `incidents[${index}]`, incident)
    return incident.cause === 'fault' ? { label: 'Before heal', text: `down for ${text} (${incident.id})` } : []
  })
}

/** Gives details of the first exit only, which often causes the others. A failed app's diagnosis already has them. */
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
      text: others.length > 0 ? `${first.text}; also ${others.join(', ')}` : first.text,
    },
    ...log.map((line): Row => ({ label: '', text: `| ${truncate(line.trim(), maxLogLength)}`, style: 'dim' })),
  ]
}

function doubtRows(journal: Journal): readonly Row[] {
  const findings = doubtsOf(journal).map(({ id, reason }): Row => ({ level: 'warning', label: id, text: reason }))
  return [...exitRows(journal), ...findings]
}

function problemRows(journal: Journal): readonly Row[] {
  const rows = statementsOf(journal).problems.map(rowOf)
  if (journal.interruption === null) return rows
  const early: Row = { level: 'unknown', label: 'ended early', text: journal.interruption }
  return journal.verdict === 'fail' ? [...rows, early] : [early, ...rows]
}

function otherRows(journal: Journal, form: Form): readonly Row[] {
  const { main = [], minor = [] } = Object.groupBy(statementsOf(journal).others, ({ id, status }) =>
    mainObjectives.has(id) || status !== 'pass' ? 'main' : 'minor',
  )
  const rows = main.flatMap((statement) => [
    rowOf(statement),
    ...(form === 'full' && statement.id === 'rto' ? breakdownRows(journal) : []),
  ])
  rows.push(...faultRtoRows(journal))
  if (minor.length === 1) rows.push(rowOf(minor[0]!))
  if (minor.length > 1) rows.push({ level: 'pass', label: 'also met', text: minor.map(({ id }) => id).join(', ') })
  for (const text of summarizeConsistency(journal)) rows.push({ label: 'Consistency', text })
  for (const text of summarizeSteering(journal)) rows.push({ label: 'Steering', text })
  if (form === 'full') for (const [label, text] of summarizeTables(journal)) rows.push({ label, text })
  return rows
}

function drillRows(journal: Journal, form: Form): readonly Row[] {
  const fixes = fixesOf(journal).map((fix): Row => ({ ...fix, label: '', style: 'cyan' }))
  return [
    ...exerciseFacts(journal),
    ...problemRows(journal),
    ...labelFirst('Why', causeRows(journal)),
    ...labelFirst('Fix', fixes),
    ...otherRows(journal, form),
    ...doubtRows(journal).map((row) => ({ ...row, isOneLine: form === 'compact' })),
  ]
}

/** A fix that an earlier result has is only referred to. Snippets follow the list of results. */
function fixRows(journal: Journal, earlier: readonly NamedResult[]): readonly Row[] {
  const sentences = fixesOf(journal).filter(({ instructions }) => instructions === undefined)
  const rows = sentences.map(({ text }): Row => {
    const first = earlier.find((result) => result.journal && fixesOf(result.journal).some((fix) => fix.text === text))
    return { label: '', text: first === undefined ? `Fix: ${text}` : `Fix: as for ${first.name}.`, style: 'cyan' }
  })
  return unique(rows)
}

function snippetRows(results: readonly NamedResult[]): readonly Row[] {
  return fixesOfCases(results.flatMap(({ journal }) => journal ?? []))
    .filter(({ fix }) => fix.instructions !== undefined)
    .map(({ fix }) => ({ ...fix, label: 'Fix', style: 'cyan' }))
}

/**
 * The first row is a summary of its own.
 * @param shownOnce warnings to omit
 */
function namedRows(
  result: NamedResult,
  shownOnce: readonly Row[] = [],
  earlier: readonly NamedResult[] = [],
): readonly Row[] {
  const { name, status, reason = '', journal } = result
  const first = { level: levelOf(result), label: name }
  if (journal === undefined)
    return [{ ...first, text: `${status === 'skipped' ? 'skipped' : 'did not run'}: ${reason}` }]
  if (journal.cases !== undefined) return [{ ...first, text: countResults(journal.cases) }]
  const inline = (row: Row): Row => ({
    ...row,
    level: undefined,
    label: '',
    text: ['', 'app-recovery', 'pool-recovery'].includes(row.label)
      ? withoutImplicitRegion(row.text)
      : `${row.label}: ${row.text}`,
    style: row.style ?? (row.level === 'fail' ? 'red' : 'yellow'),
  })
  const [problem, ...problems] = problemRows(journal).map(inline)
  const doubts = doubtRows(journal)
    .filter((row) => !includesRow(shownOnce, row))
    .map(inline)
  if (problem === undefined) {
    const main = statementsOf(journal).others.filter(({ id }) => mainObjectives.has(id))
    const text = main.map((statement) => (statement.text === noLoss ? 'no write lost' : withLimit(statement)))
    return [{ ...first, text: text.join('; ') }, ...doubts]
  }
  return [{ ...problem, ...first }, ...problems, ...causeRows(journal), ...fixRows(journal, earlier), ...doubts]
}

/** A warning that applies to every result that ran follows the list once. */
function listRows(results: readonly NamedResult[]): readonly Row[] {
  const selected = results.filter(({ status }) => status !== 'not-selected')
  const [first = [], ...others] = selected.flatMap(({ journal }) => (journal ? [doubtRows(journal)] : []))
  // It describes the app's code, whichever fault exposed it.
  const ofCode = [first, ...others].flat().filter(({ label }) => label === unackedPartialWrites.id)
  const shared = first.filter((row) => row.level && others.length > 0 && others.every((own) => includesRow(own, row)))
  return [
    ...selected.flatMap((result, index) => namedRows(result, [...shared, ...ofCode], selected.slice(0, index))),
    ...unique([...shared, ...ofCode.slice(0, 1)]),
    ...snippetRows(selected),
  ]
}

/** Lets the slowest recovery stand for a store's passed cases. One with a warning of its own keeps its row. */
function oneCaseForEachStore(cases: readonly CaseResult[]): readonly NamedResult[] {
  const storeOf = ({ journal }: CaseResult) => journal?.faults.find(({ mode }) => mode)?.targets[0]?.service
  if (new Set(cases.flatMap((result) => storeOf(result) ?? [])).size < 2) return cases
  const groups = Map.groupBy(cases, (result) =>
    storeOf(result) ? JSON.stringify([storeOf(result), doubtRows(result.journal!)]) : (result.reason ?? result.name),
  )
  return [...groups.values()].map((same) => {
    // The last case of an optional store is the silent one, which has the higher latency.
    const worst = same.toSorted((left, right) => recoveryMsOf(left) - recoveryMsOf(right)).at(-1)!
    return same.length === 1 ? worst : { ...worst, name: `${storeOf(worst) ?? worst.name} (${same.length} cases)` }
  })
}

/** The time for which the app stayed down after a required store had returned. */
function recoveryMsOf({ journal }: CaseResult): number {
  const failover = journal?.faults.find(({ mode, store }) => mode && !store?.isOptional)
  return failover ? (journal!.rto.restoredMs ?? 0) - sinceMs(BigInt(failover.firstNs), failover.availableNs!) : 0
}

/** The line that appears as soon as a case, a runbook or a run has ended. */
export function renderResultLine(result: NamedResult, screen: Screen): string {
  if (result.journal?.mapRow) return renderRows([mapCaseRow(result.journal)], screen, 24).join('\n')
  return renderRows(namedRows(result).slice(0, 1), screen, 13).join('\n')
}

function countResults(results: readonly NamedResult[]): string {
  const words = { error: 'did not run', fail: 'failed', unknown: 'unknown', pass: 'passed', skipped: 'skipped' }
  const counts = Object.entries(words).flatMap(([wanted, word]) => {
    const { length } = results.filter(({ status }) => status === wanted)
    return length === 0 ? [] : `${length} ${word}`
  })
  return counts.join(', ')
}

function describeCommitsInDoubt(journal: Journal): string {
  const faults = caseJournals(journal).flatMap((own) => own.faults)
  const count = faults.reduce((sum, { commitsInDoubt = 0 }) => sum + commitsInDoubt, 0)
  return count === 0 ? '' : `${formatCount(count, 'commit')} put in doubt`
}

function describeCutTransactions(journal: Journal): string {
  const faults = caseJournals(journal).flatMap((own) => own.faults)
  const count = faults.reduce((sum, { transactionsCut = 0 }) => sum + transactionsCut, 0)
  return count === 0 ? '' : `${formatCount(count, 'transaction')} cut`
}

function scopeRows(journals: readonly Journal[]): readonly Row[] {
  const limits = new Set(journals.flatMap(({ objectiveSources }) => describeAppliedSources(objectiveSources)))
  for (const journal of journals.filter(isRateLowered))
    limits.add(`--rate ${journal.calibration!.rate}/s from the app's speed`)
  const unapplied = journals.flatMap(({ objectiveSources }) => unappliedFacts(objectiveSources))
  const cases = journals.flatMap((journal) => journal.cases ?? [])
  const unselected = cases.filter(({ status }) => status === 'not-selected')
  const measured = journals.flatMap(caseJournals)
  const untested = new Set(measured.flatMap((journal) => untestedIn(journal, measured)))
  const unexercised = measured[0]?.unexercised?.filter((name) =>
    measured.every((own) => own.unexercised?.includes(name) ?? true),
  )
  if (unexercised?.length) untested.add(`${unexercised.join(', ')} (not exercised)`)
  for (const [reason, same] of Map.groupBy(unselected, ({ provider }) => describeOmission(provider)))
    untested.add(`${listCases(same)} (${reason})`)
  const watchedMs = measured.flatMap(({ verdict, finalObservation }) =>
    verdict === 'pass' ? (finalObservation?.watchedMs ?? []) : [],
  )
  if (watchedMs.length > 0) untested.add(`a relapse after ${Math.floor(Math.min(...watchedMs) / 1000)} s`)
  const verified = new Set(measured.flatMap(({ keyTables }) => keyTables?.verified ?? []))
  const unverified = new Set(measured.flatMap(({ keyTables }) => keyTables?.unverified ?? [])).difference(verified)
  if (unverified.size > 0) untested.add(`the rows of ${[...unverified].join(', ')} (not every key is kept)`)
  const rows: Row[] = [
    { label: 'Tables', text: [...verified].join(', '), style: 'dim' },
    { label: 'Provider', text: describeProviders(cases).join('; ') },
    { label: 'Limits', text: [...limits].join('; '), style: 'dim' },
    { label: 'Not tested', text: [...untested].join('; ') },
  ]
  return [...unique(unapplied), ...rows.filter(({ text }) => text !== '')]
}

function listCases(cases: readonly CaseResult[]): string {
  const maxNames = 5
  return cases.length > maxNames ? formatCount(cases.length, 'case') : cases.map(({ name }) => name).join(', ')
}

function retryRows({ verdict, map, cases = [] }: Journal, rerun: string | undefined): readonly Row[] {
  if (verdict === 'pass' || rerun === undefined) return []
  const [first, second] = cases.filter(({ status }) => status === 'fail' || status === 'unknown')
  if (first === undefined) return [{ label: 'Retry', text: rerun, style: 'cyan' }]
  const suspect = suspectOf(first, cases)
  const text = `${rerun} --case ${suspect === undefined ? '' : `${suspect},`}${first.name}`
  const retry: Row = { label: 'Retry', text, style: 'cyan', aside: second && !map ? '# or --failed' : undefined }
  if (suspect === undefined) return [retry]
  const doubt = `${first.name} may have gone wrong only because ${suspect} ran before it.`
  return [{ level: 'warning', label: suspect, text: doubt }, retry]
}

/** Has no trailing newline. */
export function renderTerminalSummary(journal: Journal, context: SummaryContext): string {
  const { report, rerun, changed = [], screen = plainScreen } = context
  const { verdict, title, cases } = journal
  const asides = [
    countResults(cases ?? []),
    describeImpacts(journal),
    describeCommitsInDoubt(journal),
    describeCutTransactions(journal),
    busyMachineWarning(journal) === null ? '' : 'the machine was busy',
  ]
  const more = changed.length > 1 ? ` (and ${changed.length - 1} more)` : ''
  const changes = changed.slice(0, 1).map((text): Row => ({ level: 'error', label: 'changed', text: text + more }))
  const commands: readonly Row[] = [
    ...retryRows(journal, rerun),
    { label: 'Report', text: report, style: 'cyan', aside: '# or --verbose' },
  ]
  if (journal.map) return renderMapSummary(journal, [...changes, ...commands], screen)
  const render = (
    results: readonly Row[],
    style: Pick<Row, 'isOneLine'> = {},
    scope = scopeRows([journal]),
  ): readonly string[] => {
    const rows: readonly Row[] = [
      ...changes,
      ...[...results, ...scope].map((row) => ({ ...row, ...style })),
      ...commands,
    ]
    return [...renderVerdict(verdict, title, asides.filter(Boolean).join(' · '), screen), ...renderRows(rows, screen)]
  }
  if (cases !== undefined) {
    const list = render(listRows(cases))
    if (verdict !== 'pass' || list.length <= maxPassRows) return list.join('\n')
    // Each case states its limits.
    const scope = scopeRows([journal]).filter(({ label }) => label !== 'Limits')
    return render(listRows(oneCaseForEachStore(cases)), {}, scope).join('\n')
  }
  const full = render(drillRows(journal, 'full'))
  if (verdict !== 'pass' || journal.exercise || full.length <= maxPassRows) return full.join('\n')
  const compact = drillRows(journal, 'compact')
  return render(compact, render(compact).length > maxPassRows ? { isOneLine: true } : {}).join('\n')
}

/** @param reports the commands that open the reports worth reading */
export function renderSuiteSummary(
  runbooks: readonly NamedResult[],
  reports: readonly string[],
  screen: Screen = plainScreen,
): string {
  const results = runbooks.flatMap(
    (runbook): NamedResult | readonly NamedResult[] =>
      runbook.journal?.cases?.map((own) => ({ ...own, name: `${runbook.name} ${own.name}` })) ?? runbook,
  )
  const verdict = worstVerdict(runbooks.map(({ journal }) => journal?.verdict ?? 'error'))
  const rows = [
    ...listRows(results),
    ...scopeRows(runbooks.flatMap(({ journal }) => journal ?? [])),
    ...labelFirst(
      'Report',
      reports.map((text): Row => ({ label: '', text, style: 'cyan' })),
    ),
  ]
  const title = `Suite of ${formatCount(runbooks.length, 'runbook')}`
  return [...renderVerdict(verdict, title, countResults(runbooks), screen), ...renderRows(rows, screen)].join('\n')
}
