// The content of a map's reports.
import { isDeepStrictEqual } from 'node:util'
import { coreRules } from '#judge/rules/table.ts'
import { isDamage } from '#schema/journal/client-library.ts'
import type { Journal } from '#schema/journal/journal.ts'
import {
  effectColumn,
  formatDependency,
  isOfWorker,
  isThirdParty,
  type MapCell,
  type ResilienceMap,
  slowRoundTripMs,
  usesOf,
  type Weakness,
} from '#schema/journal/map.ts'
import { resultOf, wasViolated, withholdsPass } from '#schema/journal/rules.ts'
import { formatCount } from '#schema/values.ts'
import { otherHosts } from '#schema/world/third-parties.ts'
import { caseJournals } from './cases.ts'
import { nameHosts } from './caveats.ts'
import type { Fact, ReportTable, Section } from './content.ts'
import { distinctFixes, type Fix, fixesForClients, fixesForDamage } from './fixes.ts'
import {
  describeAppErrors,
  flagLabels,
  formatCell,
  formatRecovery,
  formatRemoteLatency,
  whyUnmeasured,
} from './map-text.ts'

const flagMarks = [
  ['collateral', '*'],
  ['misleading-status', '!'],
] as const
const maxNamedCases = 3

export function markedCell(cell: MapCell): string {
  if (cell.behavior === 'untested') return '-'
  return formatCell(cell) + flagMarks.flatMap(([flag, mark]) => (cell.flags.includes(flag) ? mark : [])).join('')
}

/** Explains the marks that occur. */
export function legendOf({ rows }: ResilienceMap): string {
  const cells = rows.flatMap((row) => (whyUnmeasured(row) === undefined ? row.cells : []))
  const used = flagMarks.filter(([flag]) => cells.some(({ flags }) => flags.includes(flag)))
  const entries = used.map(([flag, mark]) => `${mark} ${flagLabels[flag]}`)
  if (cells.some(({ behavior }) => behavior === 'untested')) entries.push('- could not be tested')
  return entries.join(' · ')
}

/** The general fix, and the settings of the caller's client library if they are known. */
export function fixesOfWeakness(whole: Journal, { cases, fix, symptom }: Weakness): readonly Fix[] {
  const drill = caseJournals(whole)
  const journals = drill.filter((own) => cases.includes(own.case!))
  const forDamage = symptom && isDamage(symptom) ? journals.flatMap((own) => fixesForDamage(own, drill)) : []
  if (forDamage.length > 0) return distinctFixes(forDamage)
  const advice = journals.flatMap((own) => own.advice ?? [])
  const specific = advice.filter(
    (entry) => entry.symptom === symptom && (entry.remedy !== null || entry.requirements.length > 0),
  )
  return [{ text: fix }, ...fixesForClients(specific, drill)]
}

/** Omits the snippets that a worse weakness has. */
export function newFixesOfWeakness(whole: Journal, weakness: Weakness): readonly Fix[] {
  const { weaknesses } = whole.map!
  const shown = weaknesses.slice(0, weaknesses.indexOf(weakness)).flatMap((worse) => fixesOfWeakness(whole, worse))
  return fixesOfWeakness(whole, weakness).filter(
    (fix) => fix.instructions === undefined || !shown.some((other) => isDeepStrictEqual(other, fix)),
  )
}

function nameCases(names: readonly string[]): string {
  return names.length > maxNamedCases ? `${names[0]} and ${names.length - 1} more cases` : names.join(', ')
}

/** The results that keep a case from passing, without those that follow from another. */
export function problemsOfCase({ rules, verdict, interruption }: Journal) {
  const problems = rules.filter((result) => withholdsPass(result) && result.status === verdict)
  if (verdict === 'unknown' && interruption !== null) return problems.filter(({ id }) => id === 'drill-complete')
  const isUnmeasured = problems.some(({ id }) => id === 'cells-measured')
  return problems.filter(({ id }) => !isUnmeasured || !['no-worse-cell', 'optional-store'].includes(id))
}

function knownDefectFacts({ rules, case: name }: Journal): readonly Fact[] {
  const names = new Set(rules.flatMap(({ status, defects = [] }) => (status === 'warning' ? defects : [])))
  return names.size === 0
    ? []
    : [{ level: 'warning', label: 'known defect', text: `${[...names].join('; ')} (${name})` }]
}

/** The reasons for a verdict other than PASS, failures first, and the failures that the saved map accepts. */
export function verdictFacts(whole: Journal): readonly Fact[] {
  const problems = (whole.cases ?? []).flatMap(({ name, status, reason, journal }) => {
    if (journal !== undefined) return problemsOfCase(journal).map((result) => ({ ...result, name }))
    return status === 'unknown' ? { id: 'not run', kind: 'validity' as const, status, reason: reason!, name } : []
  })
  problems.sort((left, right) => left.status.localeCompare(right.status))
  const groups = Map.groupBy(problems, ({ id, reason }) => `${id} ${reason}`)
  const facts = [...groups.values()].map((same): Fact => {
    const { id, status, reason } = same[0]!
    const where = id === 'same-dependencies' ? '' : ` (${nameCases(same.map(({ name }) => name))})`
    return { level: status, label: id, text: reason + where }
  })
  // A missed recovery, a late job and a lost write are also weaknesses, whose fixes fit their causes.
  const remedies = problems.flatMap(({ id, status }) =>
    (status === 'fail' && !['app-recovery', 'service-recovery', 'effect', 'rpo'].includes(id)) ||
    id === 'same-dependencies'
      ? (coreRules.find((rule) => rule.id === id)?.remedy ?? [])
      : [],
  )
  const further = new Set(remedies).difference(new Set(whole.map!.weaknesses.map(({ fix }) => fix)))
  return [
    ...facts,
    ...[...further].map((text) => ({ label: 'Fix', text })),
    ...caseJournals(whole).flatMap(knownDefectFacts),
  ]
}

function untestedOf(whole: Journal): readonly string[] {
  const { map, cases = [], stack } = whole
  const { discovery, dependencies } = map!
  const reached = discovery.requests.flatMap(({ entry, uses }) => [
    entry,
    ...uses.flatMap(({ caller, callee }) => [caller, callee]),
  ])
  const unreached = [
    ...discovery.services.map(({ name }) => name).filter((name) => !reached.includes(name)),
    ...dependencies.filter(({ need }) => need === 'unreached').map(formatDependency),
  ]
  const unobserved = discovery.requests.filter(({ name }) => name !== 'write' || stack.effect === undefined)
  const workers = new Set(unobserved.flatMap(({ uses }) => uses.filter(isOfWorker).map(({ caller }) => caller)))
  const unselected = cases.filter(({ status }) => status === 'not-selected')
  const parts: string[] = []
  if (unreached.length > 0) parts.push(`${unreached.join(', ')} (reached by no request)`)
  const hosts = discovery.thirdParties?.map(({ callee }) => callee) ?? []
  if (hosts.length > 0) parts.push(`the normal answers of ${nameHosts(hosts)} (unreachable in a drill)`)
  if (discovery.hiddenLookups !== undefined)
    parts.push(
      `the third parties of ${discovery.hiddenLookups.join(', ')} (Docker did not forward their DNS queries; use 26.1.3 or later)`,
    )
  const seen = cases.flatMap(({ journal }) => journal?.thirdParties ?? [])
  const late = hosts.includes(otherHosts) ? [] : seen.filter((host) => !hosts.includes(host))
  if (late.length > 0) parts.push(`calls to ${nameHosts(late)} (first seen during a case; run the map again)`)
  if (workers.size > 0) parts.push(`the background work of ${[...workers].join(', ')} (add an effect to the workload)`)
  if (stack.isAvailabilityOnly) parts.push('data loss (add a write to the workload)')
  if (unselected.length > 0) parts.push(`${formatCount(unselected.length, 'case')} (not selected)`)
  const skipped = Map.groupBy(
    cases.filter(({ status }) => status === 'skipped'),
    ({ reason }) => reason,
  )
  for (const [reason, same] of skipped) parts.push(`${nameCases(same.map(({ name }) => name))} (${reason})`)
  const withIdle = caseJournals(whole).filter((own) => {
    const pools = resultOf(own, 'pool-recovery')
    return pools.status === 'warning' && !wasViolated(pools)
  })
  if (withIdle.length > 0)
    parts.push(`idle connections that no request used after ${nameCases(withIdle.map((own) => own.case!))}`)
  const mayStillSpread = map!.rows.some(({ cells }) => {
    const behaviors = cells.filter(({ request }) => request !== effectColumn).map(({ behavior }) => behavior)
    return behaviors.includes('hangs') && behaviors.includes('ok')
  })
  if (mayStillSpread)
    parts.push('whether a longer hang spreads to other requests (a large pool may not have filled up)')
  return [...parts, 'rare errors under a fault (a cell may have as few as 5 requests)']
}

/** The notes that the picture does not show. */
export function remarkFacts(whole: Journal): readonly Fact[] {
  const improved = whole.map!.rows.filter(({ hasImproved }) => hasImproved).map(({ name }) => name)
  return [
    ...describeAppErrors(whole.map!).map((text, index) => ({ label: index === 0 ? 'Errors' : '', text })),
    { label: 'Improved', text: improved.length === 0 ? '' : `${nameCases(improved)}; keep that with --save` },
    { label: 'Not tested', text: untestedOf(whole).join('; ') },
  ].filter(({ text }) => text !== '')
}

function describeThirdParties({ discovery: { thirdParties = [] } }: ResilienceMap): string {
  const texts = thirdParties.map(({ hostCount, ...ends }) =>
    hostCount === undefined ? formatDependency(ends) : `${formatDependency(ends)} (${hostCount})`,
  )
  return texts.join(', ')
}

export function noteFacts(whole: Journal): readonly Fact[] {
  const withNeed = (wanted: string) =>
    whole
      .map!.dependencies.filter(({ need }) => need === wanted)
      .map(formatDependency)
      .join(', ')
  return [
    { label: 'Third parties', text: describeThirdParties(whole.map!) },
    { label: 'Required', text: withNeed('required') },
    { label: 'Harmful if silent', text: withNeed('optional-until-silent') },
    { label: 'Optional', text: withNeed('optional') },
    ...remarkFacts(whole),
  ].filter(({ text }) => text !== '')
}

function cellsTable(map: ResilienceMap): ReportTable {
  const rows = map.rows.map((row) => {
    const reason = whyUnmeasured(row)
    return [reason ? { text: row.name, detail: reason } : row.name, ...row.cells.map(markedCell), formatRecovery(row)]
  })
  const columns = ['case', ...map.rows[0]!.cells.map(({ request }) => request), 'recovery']
  return { title: 'Requests during each fault', note: legendOf(map), columns, rows }
}

function roundTripsTable({ discovery, dependencies }: ResilienceMap): ReportTable {
  const internal = dependencies.filter((dependency) => !isThirdParty(discovery, dependency))
  const rows = internal.map((dependency) => {
    const uses = usesOf(discovery, dependency)
    const cells = discovery.requests.map(({ name, latencyMs }) => {
      const use = uses.find(({ request }) => request === name)
      if (use === undefined) return ''
      const text = `${Number(use.roundTrips.toFixed(1))}`
      if (use.isUncertain) return `${text} (uncertain)`
      return `${text} (${use.isBackground ? 'background' : `about ${formatRemoteLatency(latencyMs, use)}`})`
    })
    return [formatDependency(dependency), ...cells]
  })
  return {
    title: 'Round trips for each request',
    note: `Each time is an estimate for sequential calls to a region that is ${slowRoundTripMs} ms away.`,
    columns: ['dependency', ...discovery.requests.map(({ name }) => name)],
    rows,
  }
}

/** Empty unless the journal is that of a map. */
export function mapSections(whole: Journal): readonly Section[] {
  const { map } = whole
  if (map === undefined) return []
  const weaknesses = map.weaknesses.flatMap((weakness): Fact[] => [
    { level: 'warning', label: weakness.cases[0]!, text: weakness.summary },
    ...newFixesOfWeakness(whole, weakness).map((fix) => ({ ...fix, label: 'fix' })),
  ])
  return [
    { id: 'map-verdict', title: 'Verdict', facts: verdictFacts(whole) },
    { id: 'map-weaknesses', title: 'Weaknesses, the worst first', facts: weaknesses },
    { id: 'map-cells', title: 'Map', tables: [cellsTable(map)] },
    { id: 'map-notes', title: 'Dependencies', facts: noteFacts(whole) },
    { id: 'map-round-trips', title: 'Round trips for each request', tables: [roundTripsTable(map)] },
  ]
}
