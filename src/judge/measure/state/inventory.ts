// Gives each part of a stack one state, from all moves of a drill and from the symptoms that followed them.
import { type PartState, partStates } from '#schema/journal/state.ts'
import { isEmptyFolder, locationOf, type StateItem } from '#schema/record/app-state.ts'
import { formatCount } from '#schema/values.ts'
import { isWithinPath } from '#util/paths.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { Drill } from '../measure.ts'
import type { AssessedItem, Assessment } from './assess.ts'
import { measureEarlierMoves, type Move } from './state.ts'
import type { OpenPart } from './suggestion.ts'

export interface Part extends OpenPart, Assessment {
  readonly state: PartState
  readonly item: AssessedItem
}

/** Why a part that stayed behind may matter, although no page names one of its files. */
function findDoubt(item: AssessedItem, move: Move, { context: { record } }: Drill): string | undefined {
  if (move.suspected.includes(item)) return 'the requests that failed may need it'
  const lostSessions = record.runbook.objectives.sessions !== undefined && move.loggedOut.length > 0
  if (lostSessions && move.leftBehind.includes(item)) return 'the sessions may need it'
  if (item.kind === 'files' && item.assessment.state === 'incidental' && record.evidence.appState!.isCutShort)
    return 'the app answered too few requests to show whether a page needs it'
  return undefined
}

function findDamage({ kind, service, path }: StateItem, { context: { record } }: Drill) {
  const { damagedDatabases = [] } = record.evidence.appState ?? {}
  return damagedDatabases.find(
    (database) => kind === 'files' && database.service === service && isWithinPath(path!, database.path),
  )
}

function withSymptoms(item: AssessedItem, move: Move, drill: Drill): Assessment & Pick<Part, 'isWanted'> {
  const { state, evidence, missingStep } = item.assessment
  if (missingStep !== undefined) return { ...item.assessment, isWanted: false }
  const damaged = move === drill.moves.at(-1) && state !== 'accepted' && findDamage(item, drill)
  if (damaged) {
    const finding = `the database ${quoteOutput(damaged.path)} is damaged after the move: ${quoteOutput(damaged.finding)}`
    return { state: 'lost', evidence: finding, isWanted: true }
  }
  if (move.needed.includes(item)) {
    const { length } = move.broken.filter(({ namedFolders }) => namedFolders?.includes(locationOf(item)))
    return { state: 'lost', evidence: `${evidence}; ${formatCount(length, 'page')} broke without it`, isWanted: true }
  }
  const hasFailed = drill.affectedServices.some(
    (service) => service.name === item.successor && service.state === 'failed',
  )
  if (item.kind === 'service' && hasFailed)
    return { state: 'lost', evidence: `${item.successor} runs, but did not recover`, isWanted: true }
  const doubt = findDoubt(item, move, drill)
  if (doubt === undefined) return { ...item.assessment, isWanted: false }
  const isWanted = move.broken.length + move.loggedOut.length > 0
  return { state: state === 'incidental' ? 'unverified' : state, evidence: `${evidence}; ${doubt}`, isWanted }
}

const kindOrder: readonly StateItem['kind'][] = ['store', 'table', 'files', 'service']

/** Returns one part for each location, with its worst state in any move. The worst parts come first. */
export function takeInventory(drill: Drill): readonly Part[] {
  const moves = [...measureEarlierMoves(drill.context), ...drill.moves]
  const filled = moves.flatMap(({ items }) => items.filter(({ files }) => files !== undefined && files.total > 0))
  // A move says nothing about an empty folder, so another move in which it had files decides.
  const isTelling = (item: StateItem): boolean =>
    !isEmptyFolder(item) || filled.every((other) => locationOf(other) !== locationOf(item))
  const parts = moves.flatMap((move) =>
    move.items.filter(isTelling).flatMap((item) => {
      const { state, evidence, ...rest } = { ...item.assessment, ...withSymptoms(item, move, drill) }
      const when = move.command === 'failback' ? 'in the failback, ' : ''
      return state === 'incidental'
        ? []
        : { location: locationOf(item), item, state, evidence: when + evidence, ...rest }
    }),
  )
  const rankOf = ({ state, item }: Part): number =>
    partStates.indexOf(state) * kindOrder.length + kindOrder.indexOf(item.kind)
  const worstFirst = parts.toSorted((left, right) => rankOf(left) - rankOf(right))
  return [...Map.groupBy(worstFirst, ({ location }) => location).values()].map(([worst]) => worst!)
}

/** The parts that keep a drill from passing until the topology or the recovery plan provides for them. */
export function openPartsOf(parts: readonly Part[]): readonly Part[] {
  // Other rules report a database that has lost its writes, and a successor that does not recover.
  const isJudgedElsewhere = ({ item, state, missingStep, isExact }: Part): boolean =>
    item.isDatabase
      ? missingStep === undefined && !isExact
      : item.kind === 'service' && item.successor !== null && state === 'lost'
  return parts.filter((part) => ['lost', 'unverified'].includes(part.state) && !isJudgedElsewhere(part))
}
