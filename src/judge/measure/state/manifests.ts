// Decides from the manifests of a move or a restore whether each store, table and folder has arrived unchanged.
import { isCopied, locationOf, type StateItem } from '#schema/record/app-state.ts'
import type {
  ChangedDefinition,
  ComparedFolder,
  ComparedHolder,
  ComparedStore,
  ComparedTable,
  RestEvidence,
} from '#schema/record/manifests.ts'
import { formatCount, formatList } from '#schema/values.ts'
import { sum } from '#util/distribution.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { History } from '../history/history.ts'
import { isAccepted } from './accepted-parts.ts'
import { type AssessedItem, type Assessment, assessItem } from './assess.ts'

/** Something that one manifest has and the other lacks. */
interface Difference {
  /** The name by which `accept.tables` lists it. */
  readonly name: string
  readonly text: string
  /** False if nothing is gone. */
  readonly isLoss: boolean
  readonly isOfRows: boolean
}

const isSameTable = ({ before, after, gone, added }: ComparedTable): boolean => before === after && gone + added === 0
const number = (count: number): string => count.toLocaleString('en-US')

function describeRows({ name, unit, before, after, gone, added }: ComparedTable): string {
  const count = (rows: number): string => formatCount(rows, unit)
  if (after === null && unit === 'row') return `the table ${name} is missing, with ${count(before!)}`
  if (before === null && unit === 'row') return `the table ${name} is new`
  const total = count(before ?? 0)
  if (added === 0) return `${name} lacks ${number(gone)} of ${total}`
  if (gone === 0) return `${name} has ${count(after!)} instead of ${number(before ?? 0)}`
  if (gone === added) return `${number(gone)} of ${total} in ${name} ${gone === 1 ? 'differs' : 'differ'}`
  return `${name} lacks ${number(gone)} of ${total}, and has ${formatCount(added, `other ${unit}`)}`
}

const predicates: Readonly<Record<ChangedDefinition['change'], string>> = {
  missing: 'is missing',
  changed: 'differs',
  added: 'is new',
  behind: 'would repeat its IDs',
}

function differencesOf(store: ComparedStore | undefined): readonly Difference[] {
  const { tables = [], definitions = [] } = store ?? {}
  const ofRows = tables
    .filter((table) => !isSameTable(table))
    .map((table) => ({
      name: table.name,
      text: describeRows(table),
      isLoss: table.gone > 0 || table.after === null,
      isOfRows: true,
    }))
  const ofDefinitions = definitions.map(({ name, label, change }) => ({
    name,
    text: `the ${label} ${predicates[change]}`,
    isLoss: change !== 'added',
    isOfRows: false,
  }))
  return [...ofRows, ...ofDefinitions]
}

const holderIn = (holders: readonly ComparedHolder[] | undefined, item: StateItem): ComparedHolder | undefined =>
  holders?.find(({ holder }) => holder === item.holder)

const lost = (evidence: string): Assessment => ({ state: 'lost', evidence, isExact: true })
const unverified = (evidence: string): Assessment => ({ state: 'unverified', evidence, isExact: true })
const verified = (evidence: string): Assessment => ({ state: 'verified', evidence, isExact: true })

const keptChanging = 'although the app was held still'
const afterStart = 'but the app may be the cause, because it ran before the comparison'
const byCommands = "after the commands that followed the app's start"
const maxClauses = 3

function join(differences: readonly Difference[]): string {
  const texts = differences.slice(0, maxClauses).map(({ text }) => text)
  const more = differences.length - texts.length
  return formatList(more > 0 ? [...texts, `${number(more)} more of its definitions differ`] : texts)
}

/** One assessment for each name that differs in any comparison. The earliest explanation wins. */
function assessDifferences(item: StateItem, evidence: RestEvidence): ReadonlyMap<string, Assessment> {
  const byName = (holders: readonly ComparedHolder[] | undefined) =>
    Map.groupBy(differencesOf(holderIn(holders, item)?.store), ({ name }) => name)
  const hasRunOwnJobs = holderIn(evidence.afterMove, item)?.store?.hasRunOwnJobs === true
  const assessments = new Map<string, Assessment>()
  for (const [name, own] of byName(evidence.aroundCommands))
    assessments.set(name, unverified(`${join(own)} ${byCommands}`))
  for (const [name, own] of byName(evidence.afterMove)) {
    const losses = own.filter(({ isLoss, isOfRows }) => isLoss && !(isOfRows && hasRunOwnJobs))
    if (evidence.hasAppRun) assessments.set(name, unverified(`${join(own)}, ${afterStart}`))
    else if (losses.length > 0) assessments.set(name, lost(join(own)))
    else if (hasRunOwnJobs) assessments.set(name, unverified(`${join(own)}, but a scheduled event of the server ran`))
    else assessments.set(name, unverified(join(own)))
  }
  for (const name of byName(evidence.whileHeld).keys())
    assessments.set(name, unverified(`${name} kept changing ${keptChanging}`))
  return assessments
}

const countRows = (tables: readonly ComparedTable[]): number => sum(tables.map(({ before }) => before ?? 0))

function describeEqualContents({ tables, definitionCount, definitions }: ComparedStore, omitted: ReadonlySet<string>) {
  const equal = tables.filter(({ name }) => !omitted.has(name))
  const rows = formatCount(countRows(equal), tables[0]?.unit ?? 'row')
  if (tables[0]?.unit === 'key') return `its ${rows} are equal`
  const equalCount =
    definitionCount - definitions.filter(({ change }) => change === 'missing' || change === 'changed').length
  return `${rows} in ${formatCount(equal.length, 'table')}, and ${formatCount(equalCount, 'definition')}, are equal`
}

/** The reason why the comparison of a store's tables would say nothing, if there is one. */
function assessWholeStore(item: StateItem, evidence: RestEvidence): Assessment | undefined {
  const { store, storeError } = holderIn(evidence.afterMove, item) ?? {}
  if (store === undefined)
    return unverified(`it could not be listed: ${storeError ?? 'its successor did not run in time'}`)
  const rowCount = countRows(store.tables)
  if (rowCount + store.definitionCount === 0) return unverified('the app stored nothing there')
  const unit = store.tables[0]?.unit ?? 'row'
  const hasNothing = rowCount > 0 && store.tables.every(({ before, after }) => !before || !after)
  const isOneTable = store.tables.filter(({ before }) => before).length === 1
  if (hasNothing && !isOneTable) return lost(`it has none of its ${formatCount(rowCount, unit)}`)
  const early = holderIn(evidence.beforeRestore, item)?.store
  if (early !== undefined && rowCount > 0 && early.tables.every(isSameTable))
    return unverified('it still had its data before the restore, so the backup was not tested')
  const laterError = holderIn(evidence.aroundCommands, item)?.storeError
  return laterError === undefined ? undefined : unverified(`it could not be listed ${byCommands}: ${laterError}`)
}

/** Returns the store, and a part for each of its tables and definitions that differ. */
function assessStore(item: StateItem, evidence: RestEvidence, history: History): readonly AssessedItem[] {
  const whole = assessWholeStore(item, evidence)
  if (whole !== undefined) return [{ ...item, assessment: whole }]
  const store = holderIn(evidence.afterMove, item)!.store!
  const differences = assessDifferences(item, evidence)
  const { service, holder, successor, transfer } = item
  const parts = [...differences].map(([path, assessment]): AssessedItem => {
    const isDefinition = store.tables.every(({ name }) => name !== path)
    return { kind: 'table', service, holder, successor, transfer, path, isDefinition, assessment }
  })
  const isStoreAccepted =
    !item.isDatabase && (item.isOptionalCache || isAccepted(item, history.record.runbook.topology))
  if (isStoreAccepted && parts.length > 0) return [{ ...item, assessment: parts[0]!.assessment }]
  const equal = describeEqualContents(store, new Set(differences.keys()))
  return [{ ...item, assessment: verified(parts.length === 0 ? equal : `its other ${equal}`) }, ...parts]
}

/** An added file is no loss. Undefined if none is missing or different. */
function describeFiles(folder: ComparedFolder | undefined, { ignoresContents = false } = {}): string | undefined {
  if (folder === undefined) return undefined
  const counts = { missing: folder.missing, different: ignoresContents ? 0 : folder.different }
  const clauses = (['missing', 'different'] as const).flatMap((kind) => {
    if (counts[kind] === 0) return []
    const clause = `${number(counts[kind])} of ${formatCount(folder.total, 'file')} ${counts[kind] === 1 ? 'is' : 'are'} ${kind}`
    const example = folder.examples[kind]
    return example === undefined || example === folder.path ? clause : `${clause}, such as ${quoteOutput(example)}`
  })
  return clauses.length === 0 ? undefined : clauses.join(', and ')
}

/** The manifests can only confirm or worsen what the inventory has found, because equal files prove no transfer. */
function assessFolder(item: StateItem, found: Assessment, evidence: RestEvidence): Assessment {
  const isRestored = item.successor === item.holder
  const isTransferred = isCopied(item) || isRestored || (item.place === 'volume' && found.state === 'verified')
  const isInVolume = isCopied(item) || item.place === 'volume' || item.place === 'file'
  if (!isTransferred || !isInVolume) return found
  const folderIn = (holders: readonly ComparedHolder[] | undefined) =>
    holderIn(holders, item)?.folders?.find(({ path }) => path === item.path)
  const folder = folderIn(evidence.afterMove)
  if (folder === undefined)
    return unverified(
      `its files could not be listed: ${holderIn(evidence.afterMove, item)?.filesError ?? 'no manifest has them'}`,
    )
  const held = folderIn(evidence.whileHeld)
  if (held !== undefined && held.missing + held.different + held.added > 0)
    return unverified(`its files kept changing ${keptChanging}`)
  const loss = describeFiles(folder, { ignoresContents: evidence.hasMergedFiles })
  if (loss !== undefined)
    return evidence.hasAppRun && folder.missing === 0 ? unverified(`${loss}, ${afterStart}`) : lost(loss)
  const laterLoss = describeFiles(folderIn(evidence.aroundCommands))
  if (laterLoss !== undefined) return unverified(`${laterLoss} ${byCommands}`)
  const canBeVerified = found.state === 'verified' || (isRestored && !item.databases?.length)
  if (folder.total === 0 || !canBeVerified) return found
  const equalCount = folder.total - folder.different
  return verified(
    `${number(equalCount)} of ${formatCount(folder.total, 'file')} ${equalCount === 1 ? 'is' : 'are'} equal`,
  )
}

/** The case under load judges these. */
const unjudged: Assessment = { state: 'incidental', evidence: 'it is judged under load', isExact: true }

function assessParts(item: StateItem, evidence: RestEvidence, history: History): readonly AssessedItem[] {
  const found = assessItem(item, history)
  const only = (assessment: Assessment): readonly AssessedItem[] => [{ ...item, assessment }]
  if (found.missingStep !== undefined || item.stoppedSuccessor !== undefined || item.successor === null)
    return only(found)
  const stale = evidence.staleTransfers.find(({ location }) => location === locationOf(item))
  if (stale !== undefined) return only(lost(`its transfer never became current: ${stale.reason}`))
  if (item.kind === 'service') return only(unjudged)
  if (item.kind === 'files') return only(assessFolder(item, found, evidence))
  if (item.kind === 'table') return only(found)
  const isListed = holderIn(evidence.afterMove, item) !== undefined
  if (!isListed && item.transfer?.method !== 'replica' && item.transfer?.method !== 'dump')
    return only(item.isDatabase ? unjudged : found)
  const isCompared = holderIn(evidence.whileHeld, item)?.store ?? holderIn(evidence.whileHeld, item)?.storeError
  if (isCompared === undefined) return only(item.isDatabase ? unjudged : found)
  // A store without a transfer may have been filled by the team's own steps, which only equal contents show.
  const parts = assessStore(item, evidence, history)
  const isEqual = parts.length === 1 && parts[0]!.assessment.state === 'verified'
  return item.transfer?.method === 'none' && !isEqual ? only(found) : parts
}

/** In a planned switchover, the load is evidence too. Equal manifests do not excuse what it has found. */
function withFindingOfLoad(item: StateItem, parts: readonly AssessedItem[], history: History): readonly AssessedItem[] {
  if (history.record.runbook.case?.isAtRest) return parts
  const found = assessItem(item, history)
  const { assessment } = parts[0]!
  const isWorse = assessment.state === 'verified' && (found.state === 'lost' || found.state === 'unverified')
  return assessment === unjudged || isWorse ? parts.with(0, { ...item, assessment: found }) : parts
}

/** Assesses a displaced part by its manifests. A store is followed by each of its tables that differs. */
export function assessAtRest(item: StateItem, evidence: RestEvidence, history: History): readonly AssessedItem[] {
  return withFindingOfLoad(item, assessParts(item, evidence, history), history).map((part) => {
    const { state, isExact } = part.assessment
    const isOpen = isExact && (state === 'lost' || state === 'unverified') && !part.isDatabase
    const isExcused = part.isOptionalCache || isAccepted(part, history.record.runbook.topology)
    return isOpen && isExcused ? { ...part, assessment: { ...part.assessment, state: 'accepted' } } : part
  })
}
