// Decides from the manifests of a move or a restore whether each store, table and folder has arrived unchanged.
import { isCopied, isInOwnBackup, locationOf, type StateItem } from '#schema/record/app-state.ts'
import { type ComparedFolder, type ComparedHolder, isSameTable, type RestEvidence } from '#schema/record/manifests.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { formatCount, formatFirstFew } from '#schema/values.ts'
import { isWithinPath } from '#util/paths.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { History } from '../history/history.ts'
import { isAccepted, isAcceptedTable } from './accepted-parts.ts'
import { type AssessedItem, type Assessment, assessItem, contentsHint } from './assess.ts'
import { countRows, describeEqualContents, type Difference, differencesOf, join, number } from './differences.ts'

const holderIn = (holders: readonly ComparedHolder[] | undefined, item: StateItem): ComparedHolder | undefined =>
  holders?.find(({ holder }) => holder === item.holder)

const lost = (evidence: string): Assessment => ({ state: 'lost', evidence, isExact: true })
const unverified = (evidence: string): Assessment => ({ state: 'unverified', evidence, isExact: true })
const verified = (evidence: string): Assessment => ({ state: 'verified', evidence, isExact: true })

const describeChange = ({ hasRunForBackup }: RestEvidence): string =>
  hasRunForBackup
    ? 'changed during the backup, although no request was sent'
    : 'kept changing although the app was held still'
const afterStart = 'but the app may be the cause, because it ran before the comparison'
const byCommands = "after the commands that followed the app's start"

type Lacked = NonNullable<RestEvidence['lackedByBackup']>

/** The definitions and data that a real backup lacks in a store, in a folder, or in its SQLite databases. */
function findLacked(item: StateItem, { lackedByBackup = [] }: RestEvidence): Lacked {
  function isOwn({ path, name }: Lacked[number]): boolean {
    if (item.path === undefined || path === undefined) return path === item.path
    const isFolder = name.startsWith('/')
    return isFolder ? path === item.path : isWithinPath(item.path, path)
  }
  return lackedByBackup.filter((lacked) => lacked.holder === item.holder && isOwn(lacked))
}

function describeLacked(lacked: Lacked): Assessment {
  const tables = lacked.filter(({ name, label }) => label === `table ${name}`)
  const labels = (tables.length > 0 ? tables : lacked).map(({ label }) => `the ${label}`)
  const evidence = `the real backup lacks ${formatFirstFew(labels, 3)}, which the world has after its setup`
  return { ...unverified(evidence), isLacked: true }
}

/** One assessment for each name that differs in any comparison. The earliest explanation wins. */
function assessDifferences(
  item: StateItem,
  evidence: RestEvidence,
  { accept }: Topology,
): ReadonlyMap<string, Assessment> {
  const byName = (holders: readonly ComparedHolder[] | undefined) =>
    Map.groupBy(differencesOf(holderIn(holders, item)?.store, accept?.tables), ({ name }) => name)
  const hasRunOwnJobs = holderIn(evidence.afterMove, item)?.store?.hasRunOwnJobs === true
  const assessments = new Map<string, Assessment>()
  for (const [name, own] of byName(evidence.aroundCommands))
    assessments.set(name, unverified(`${join(own)} ${byCommands}`))
  for (const [name, own] of byName(evidence.afterMove)) {
    const losses = own.filter(({ isLoss, isOfRows }) => isLoss && !(isOfRows && hasRunOwnJobs))
    if (evidence.hasAppRun) assessments.set(name, unverified(`${join(own)}, ${afterStart}`))
    else if (losses.length > 0) assessments.set(name, { ...lost(join(own)), definition: own[0]!.label })
    else if (hasRunOwnJobs) assessments.set(name, unverified(`${join(own)}, but a scheduled event of the server ran`))
    else assessments.set(name, unverified(join(own)))
  }
  for (const name of byName(evidence.whileHeld).keys())
    assessments.set(name, unverified(`${name} ${describeChange(evidence)}`))
  for (const [name, lacked] of Map.groupBy(findLacked(item, evidence), (definition) => definition.name))
    if (assessments.get(name)?.state !== 'lost') assessments.set(name, describeLacked(lacked))
  return assessments
}

/** The reason why the comparison of a store's tables would say nothing, if there is one. */
function assessWholeStore(item: StateItem, evidence: RestEvidence): Assessment | undefined {
  const { store, storeError } = holderIn(evidence.afterMove, item) ?? {}
  if (store === undefined)
    return unverified(`it could not be listed: ${storeError ?? 'its successor did not run in time'}`)
  const rowCount = countRows(store.tables)
  if (rowCount === 0 && evidence.lackedByBackup !== undefined) return unverified('the real backup has no data for it')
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
  const differences = assessDifferences(item, evidence, history.record.runbook.topology)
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

const fileChanges = { missing: 'missing', different: 'different', notExecutable: 'no longer executable' }

/** An added file is no loss. Undefined if none is missing or different. */
function describeFiles(folder: ComparedFolder | undefined, { ignoresContents = false } = {}): string | undefined {
  if (folder === undefined) return undefined
  const { missing, different, notExecutable = 0 } = folder
  const counts = { missing, different: ignoresContents ? 0 : different, notExecutable }
  const clauses = (['missing', 'different', 'notExecutable'] as const).flatMap((kind) => {
    if (counts[kind] === 0) return []
    const clause = `${number(counts[kind])} of ${formatCount(folder.total, 'file')} ${counts[kind] === 1 ? 'is' : 'are'} ${fileChanges[kind]}`
    const example = folder.examples[kind]
    return example === undefined || example === folder.path ? clause : `${clause}, such as ${quoteOutput(example)}`
  })
  return clauses.length === 0 ? undefined : clauses.join(', and ')
}

/** The differences in the SQLite databases of a folder, apart from those of the accepted tables. */
function databaseDifferencesOf(folder: ComparedFolder | undefined, topology: Topology): readonly Difference[] {
  return (folder?.databases ?? []).flatMap(({ path, store }) =>
    differencesOf(store)
      .filter(({ name }) => !isAcceptedTable(name, topology))
      .map((difference, index) => ({
        ...difference,
        text: index === 0 ? `in ${quoteOutput(path)}, ${difference.text}` : difference.text,
      })),
  )
}

/** Undefined if the folder's SQLite databases have arrived whole, or if it has none. */
function assessDatabases(item: StateItem, folder: ComparedFolder, evidence: RestEvidence, topology: Topology) {
  const { databases = [] } = folder
  for (const { path, damage } of databases) {
    const describe = (when: string, finding: string): string =>
      `the database ${quoteOutput(path)} is damaged ${when}: ${quoteOutput(finding)}`
    if (damage.before !== undefined) return unverified(describe('even before the loss', damage.before))
    if (damage.after !== undefined) return lost(describe('after the move', damage.after))
  }
  const differences = databaseDifferencesOf(folder, topology)
  if (differences.length > 0 && evidence.hasAppRun) return unverified(`${join(differences)}, ${afterStart}`)
  if (differences.length > 0) return (differences.some(({ isLoss }) => isLoss) ? lost : unverified)(join(differences))
  const lacked = findLacked(item, evidence).filter(({ name }) => !isAcceptedTable(name, topology))
  if (lacked.length > 0) return describeLacked(lacked)
  // SQLite's own ways to make a backup write one file, and it removes the log when the last connection closes.
  const copied = databases.find(({ hasLog }) => hasLog)
  if (!copied || !isInOwnBackup(item) || evidence.hasAppRun || evidence.stoppedForBackup?.includes(item.holder))
    return undefined
  return unverified(
    `${quoteOutput(copied.path)} was restored with its write-ahead log, so its files were copied while the app could write to them, which can tear it; use SQLite's ".backup" or "VACUUM INTO"`,
  )
}

function describeEqualFiles({ total, different, databases = [] }: ComparedFolder): string {
  const equalCount = total - different
  const files = `${number(equalCount)} of ${formatCount(total, 'file')} ${equalCount === 1 ? 'is' : 'are'} equal`
  if (databases.length === 0) return files
  const rows = formatCount(countRows(databases.flatMap(({ store }) => store?.tables.filter(isSameTable) ?? [])), 'row')
  return `${files}, with ${rows} in ${formatCount(databases.length, 'SQLite database')}`
}

/** The manifests can only confirm or worsen what the inventory has found, because equal files prove no transfer. */
function assessFolder(item: StateItem, found: Assessment, evidence: RestEvidence, topology: Topology): Assessment {
  const isRestored = item.successor === item.holder || isInOwnBackup(item)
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
  const isRebuilt = item.isOfServer && isInOwnBackup(item) && folder.missing < folder.total
  if (isRebuilt && folder.missing + folder.different > 0)
    return unverified(`its server has other files; ${contentsHint}`)
  if (folder.total > 0 && folder.missing === folder.total) return lost(describeFiles(folder)!)
  const held = folderIn(evidence.whileHeld)
  if (
    held !== undefined &&
    held.missing + held.different + held.added + databaseDifferencesOf(held, topology).length > 0
  )
    return unverified(`its files ${describeChange(evidence)}`)
  const loss = describeFiles(folder, { ignoresContents: evidence.hasMergedFiles })
  if (loss !== undefined)
    return evidence.hasAppRun && folder.missing === 0 ? unverified(`${loss}, ${afterStart}`) : lost(loss)
  const unwritable = evidence.unwritable?.find(({ holder, path }) => holder === item.holder && path === item.path)
  if (unwritable !== undefined)
    return lost(
      `its files have arrived, but the app may no longer write to ${formatCount(unwritable.count, 'folder')}, such as ${quoteOutput(unwritable.example)}, because the owner or the permissions have changed`,
    )
  const ofDatabases = evidence.hasMergedFiles ? undefined : assessDatabases(item, folder, evidence, topology)
  if (ofDatabases !== undefined) return ofDatabases
  const later = folderIn(evidence.aroundCommands)
  const laterLoss = describeFiles(later) ?? databaseDifferencesOf(later, topology)[0]?.text
  if (laterLoss !== undefined) return unverified(`${laterLoss} ${byCommands}`)
  const canBeVerified = found.state === 'verified' || (isRestored && !item.databases?.length)
  if (folder.total === 0 || !canBeVerified) return found
  return verified(describeEqualFiles(folder))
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
  if (item.kind === 'files') return only(assessFolder(item, found, evidence, history.record.runbook.topology))
  if (item.kind === 'table') return only(found)
  const isListed = holderIn(evidence.afterMove, item) !== undefined
  if (!isListed && !['replica', 'dump', 'backup'].includes(item.transfer?.method ?? ''))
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
