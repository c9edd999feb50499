// Builds the report's table of an app's state (stores, files, sessions), and suggests how to replicate the state that a
// failover or a restore left behind.
import type { StateReport, StateRow } from '#schema/journal/state.ts'
import { locationOf, type StateItem } from '#schema/record/app-state.ts'
import { regionB, type SecondRegion } from '#schema/topology/second-region.ts'
import { formatCount, formatList, wasOrWere } from '#schema/values.ts'
import type { Drill } from '../measure/measure.ts'
import { linesFor } from '../measure/state/plan.ts'
import { distinctItems, isCarried, lostFilesOf, type Move } from '../measure/state/state.ts'
import { isVerified } from '../measure/state/verified.ts'
import { countCompared, describeSymptom, nameOfPage } from '../rules/state.ts'

const names: Readonly<Record<StateItem['kind'], string>> = {
  store: 'Store',
  tables: 'Unlogged tables',
  files: 'Files',
  keys: 'Generated keys or settings',
  sessions: 'Sessions',
  derived: 'Temporary or derived files',
  service: 'Service',
}

const listOf = (items: readonly StateItem[]): string => formatList(items.map(locationOf))

function describeTransfer(item: StateItem, plan: SecondRegion | undefined): string {
  const { kind, holder, successor } = item
  if (successor === null) return 'Nothing replaces it'
  if (plan === undefined) return successor === holder ? 'By your restore' : `Not stated; ${successor} takes over`
  const interval = `${plan.intervalMs / 1000} s`
  if (!isCarried(item, plan)) return ['store', 'tables'].includes(kind) ? 'Not replicated; starts empty' : 'Not copied'
  if (kind !== 'store' || !plan.replicated.includes(item.service)) return `Copied every ${interval}`
  return plan.pattern === 'backup' ? `Backed up every ${interval}` : 'Replicated continuously'
}

/** Describes each symptom that shows that the app needed the state at this location, such as broken pages. */
function describeNeeds(location: string, moves: readonly Move[]): readonly string[] {
  const has = (items: readonly StateItem[]): boolean => items.some((item) => locationOf(item) === location)
  const needs = moves.flatMap(({ broken, needed, suspected, sessionHolders, jobHolders }) => {
    const pages = broken.filter(({ namedFolders }) => namedFolders?.includes(location))
    return [
      has(needed) && `${formatCount(pages.length, 'page')} broke without it, such as ${nameOfPage(pages[0]!)}`,
      has(suspected) && 'the requests that failed may need it',
      has(sessionHolders) && 'users had to log in again',
      has(jobHolders) && 'queued jobs were lost',
    ]
  })
  return [...new Set(needs.filter((need) => need !== false))]
}

function describeEvidence(item: StateItem, drill: Drill): string {
  const { kind, files, isDatabase } = item
  if (isVerified(item, drill)) {
    if (files !== undefined) return `${formatCount(files.arrived, 'file')} arrived unchanged`
    return isDatabase ? 'the acknowledged writes were looked up' : 'the replica received a test write, and was promoted'
  }
  if (isDatabase) return drill.context.lostMarkers.length > 0 ? 'earlier writes are missing' : 'no write was looked up'
  if (['store', 'tables', 'service'].includes(kind)) return 'no compared page needed it'
  if (files === undefined) return 'its files could not be listed'
  if (files.total === 0) return 'it was empty'
  return lostFilesOf(item) === 0 ? 'both sides have these files anyway' : 'no compared page needed the lost files'
}

function describeLoss(item: StateItem, { stores, moves, context }: Drill): string {
  const { kind, files, isDatabase } = item
  const { effects, record } = context
  if (isDatabase) {
    const count = Object.values(stores)[0]?.lostCount ?? null
    return count === null ? 'Unknown' : formatCount(count, 'acknowledged write')
  }
  if (effects !== undefined && moves.some(({ jobHolders }) => jobHolders.includes(item)))
    return formatCount(Math.max(effects.lost, effects.skipped), 'queued job')
  if (kind === 'service') return 'The service'
  if (kind === 'tables') return 'All of their rows'
  const plan = record.runbook.topology.secondRegion
  if (kind === 'store') return plan === undefined || isCarried(item, plan) ? 'Not measured' : 'All of its data'
  if (files === undefined) return 'Unknown'
  const count = `${lostFilesOf(item)} of ${formatCount(files.total, 'file')}`
  const isPeriodic =
    isCarried(item, plan) && moves.some((move) => move.command === 'failover' && move.items.includes(item))
  if (isPeriodic) return `Any files since the last copy${lostFilesOf(item) === 0 ? '' : `, at least ${count}`}`
  return lostFilesOf(item) === 0 ? 'Nothing' : count
}

/** @param same the entries for one location, one from each move (failover, failback or restore) that includes it */
function rowOf(same: readonly StateItem[], drill: Drill): StateRow {
  const item = same[0]!
  const { kind, product, isDatabase, isInVolume } = item
  const plan = drill.context.record.runbook.topology.secondRegion
  const needs = describeNeeds(locationOf(item), drill.moves)
  const failback = drill.moves.find(({ command }) => command === 'failback')
  const returned = same.find((candidate) => failback?.items.includes(candidate) && lostFilesOf(candidate) > 0)
  let loss = describeLoss(item, drill)
  if (returned === item) loss += ' in the failback'
  else if (returned !== undefined && kind === 'files') loss += `; in the failback, ${describeLoss(returned, drill)}`
  const row: StateRow = {
    name: `${isDatabase ? 'Database' : names[kind]}${product === undefined ? '' : ` (${product})`}`,
    location: locationOf(item),
    transfer: describeTransfer(item, plan),
    status: isVerified(item, drill) ? 'verified' : 'not-tested',
    evidence: describeEvidence(item, drill),
    loss,
  }
  if (isInVolume !== undefined) row.place = isInVolume ? 'in a volume' : 'outside the declared volumes'
  if (item.keyFiles !== undefined) row.name += ` (${item.keyFiles.join(', ')})`
  if (needs.length === 0) return row
  return { ...row, name: kind === 'derived' ? names.files : row.name, status: 'needed', evidence: needs.join('; ') }
}

/**
 * Merges the rows of temporary files. An app leaves lock files and the like in /tmp, which deserve only one row
 * together.
 */
function mergeTemporary(rows: readonly StateRow[]): readonly StateRow[] {
  const { temporary = [], others = [] } = Object.groupBy(rows, ({ name, status }) =>
    name === names.derived && status === 'not-tested' ? 'temporary' : 'others',
  )
  if (temporary.length < 2) return rows
  const location = temporary.map((row) => row.location).join(', ')
  const { name, transfer, status } = temporary[0]!
  return [
    ...others,
    { name, location, transfer, status, evidence: 'no compared page needed them', loss: 'Not counted' },
  ]
}

function fixesOf({ moves, context: { record } }: Drill): StateReport['fixes'] {
  const { topology, objectives } = record.runbook
  const plan = topology.secondRegion
  const causes = moves.flatMap(({ needed, suspected, jobHolders, sessionHolders }) => [
    ...needed,
    ...suspected,
    ...jobHolders,
    ...(objectives.sessions === undefined ? [] : sessionHolders),
  ])
  if (causes.length === 0) return []
  const keys = distinctItems(moves.flatMap(({ lostKeys }) => lostKeys))
  const {
    absent = [],
    late = [],
    unlogged = [],
    left = [],
  } = Object.groupBy(distinctItems([...causes, ...keys]), (item) => {
    if (item.successor === null) return 'absent'
    if (item.kind === 'tables') return 'unlogged'
    return isCarried(item, plan) ? 'late' : 'left'
  })
  const fixes: { text: string; isCommand?: true }[] = []
  const services = formatList(new Set(absent.map(({ service }) => service)))
  if (absent.length > 0) fixes.push({ text: `Run ${services} in every region, or let the app work without it.` })
  if (late.length > 0)
    fixes.push({
      text: `${listOf(late)} ${wasOrWere(late.length)} copied, but not completely. Check the log of the copy.`,
    })
  if (unlogged.length > 0)
    fixes.push({
      text: `A replica has no rows of the unlogged tables ${listOf(unlogged)}. If the app needs them, run ALTER TABLE ... SET LOGGED, which locks a table while it rewrites it.`,
    })
  if (left.length === 0) return fixes
  const lines = linesFor(plan, left)
  if (lines.length === 0)
    return [
      ...fixes,
      { text: `Replicate ${listOf(left)}, or add ${left.length === 1 ? 'it' : 'them'} to your backups.` },
    ]
  const advice = keys.length > 0 ? ' Keys are better supplied from configuration.' : ''
  const text = `Replicate that state to the second region.${advice} To rehearse the replication, set this under "second-region" in the topology, and keep its other keys:`
  return [...fixes, { text }, ...lines.map((line) => ({ text: line, isCommand: true as const }))]
}

export function stateReportOf(drill: Drill): StateReport | undefined {
  const { moves, context } = drill
  if (moves.length === 0) return undefined
  const rank = ({ kind, isDatabase }: StateItem): number => (isDatabase ? -1 : Object.keys(names).indexOf(kind))
  const items = moves.flatMap((move) => move.items).toSorted((left, right) => rank(left) - rank(right))
  const report: StateReport = {
    comparedPages: countCompared(drill),
    rows: mergeTemporary([...Map.groupBy(items, locationOf).values()].map((same) => rowOf(same, drill))),
    brokenPages: moves.flatMap(({ command, broken, isConclusive }) =>
      (isConclusive ? broken : []).map((page) => ({ command, name: nameOfPage(page), symptom: describeSymptom(page) })),
    ),
    fixes: fixesOf(drill),
  }
  const database = items.find(({ isDatabase, successor }) => isDatabase && successor !== null)
  const plan = context.record.runbook.topology.secondRegion
  if (plan !== undefined && database !== undefined)
    report.takeover = `${database.service} was ${plan.pattern === 'backup' ? 'restored' : 'promoted'} in region ${regionB}`
  return report
}
