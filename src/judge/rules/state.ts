// The state of an app that stays behind when other containers, or a restored store, take over.
import {
  type AppStateEvidence,
  type ComparedPage,
  type DroppedPage,
  locationOf,
  type StateItem,
} from '#schema/record/app-state.ts'
import type { StateRow } from '#schema/journal/state.ts'
import { expectsFinalOutage } from '#schema/runbook/runbook-steps.ts'
import { formatCount, formatFirstFew, formatList, wasOrWere } from '#schema/values.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { Drill } from '../measure/measure.ts'
import type { JudgedPage } from '../measure/pages/after-move.ts'
import { isSpoiled, quotationOf } from '../measure/pages/compare.ts'
import { reasonForAccepting } from '../measure/state/accepted-parts.ts'
import { openPartsOf, type Part, takeInventory } from '../measure/state/inventory.ts'
import type { Move } from '../measure/state/state.ts'
import { fail, type Outcome, pass, passUnless, type Rule, unknown } from './rule.ts'

const maxNamed = 4

export function nameAll(items: readonly StateItem[], type: 'conjunction' | 'disjunction' = 'conjunction'): string {
  return formatFirstFew([...new Set(items.map(locationOf))], maxNamed, type)
}

export function whyNotCompared({ context: { record } }: Drill): string | null {
  return record.evidence.appState === undefined ? 'no state can stay behind in this drill' : null
}

/** Describes a page's symptom as a predicate, such as `asks for a login`. */
export function describeSymptom({ after, symptom: { kind, gone, added } }: JudgedPage): string {
  const [lacked, shown] = [quoteOutput(quotationOf(gone)), quoteOutput(quotationOf(added))]
  const symptoms = {
    'no-answer': 'got no usable answer',
    login: 'asks for a login',
    status: `has status ${after.status}`,
    rejected: 'lacks the expected content',
    file: 'is another file',
    text: added.length === 0 ? `lacks the text ${lacked}` : `shows ${shown} and lacks ${lacked}`,
    value: `has another number in ${lacked}`,
  }
  return symptoms[kind]
}

/** A path comes from the app's links, and so may contain personal data or a token. */
export const nameOfPage = ({ name }: Pick<ComparedPage, 'name'>): string =>
  name.startsWith('/') ? quoteOutput(name) : `the request "${name}"`

function describeCauses({ needed, suspected, loginError }: Move, subject: string): string {
  const sentences = loginError === undefined ? [] : [`A new login fails (${loginError})`]
  if (needed.length > 0) sentences.push(`The missing files are in ${nameAll(needed)}`)
  if (suspected.length > 0) sentences.push(`${subject} may need ${nameAll(suspected, 'disjunction')}`)
  // The summary has no other line about an accepted part.
  const table = suspected.find(({ kind, assessment }) => kind === 'table' && assessment.state === 'accepted')
  if (table !== undefined) sentences.push(`The topology accepts ${locationOf(table)}, but ${table.assessment.evidence}`)
  if (needed.length + suspected.length === 0)
    sentences.push("The data may be in the app's memory, or in a temporary folder")
  return sentences.map((sentence) => `. ${sentence}`).join('')
}

function judgeMove(move: Move, { context }: Drill): Outcome | null {
  const { pages, broken, unanswered, suspected, isConclusive, command } = move
  const when = command === 'failback' ? ' after the failback' : ''
  const isAtRest = context.record.runbook.case?.isAtRest === true
  // The rules about outages judge an app that did not work at all.
  if (!isConclusive)
    return suspected.length === 0 && !isAtRest
      ? null
      : unknown(`the app did not work${when}${describeCauses(move, 'It')}`)
  const isCertain = ({ symptom }: JudgedPage): boolean => symptom.isCertain
  const example = broken.find(isCertain) ?? broken[0] ?? unanswered[0]
  if (example === undefined) return null
  const count = broken.length || unanswered.length
  const counted = `${count} of ${formatCount(pages.length, 'page')}`
  const instance = `${count === 1 ? ':' : ', such as'} ${nameOfPage(example)}, which ${describeSymptom(example)}${describeCauses(move, count === 1 ? 'It' : 'They')}`
  const reason = `${counted} no longer ${count === 1 ? 'works' : 'work'}${when}${instance}`
  if (isCertain(example) || suspected.some(({ successor }) => successor === null)) return fail(reason)
  if (broken.length === 0) return unknown(reason)
  return unknown(`${counted} changed${when}${instance}. If a page is meant to differ, list it under \`accept.pages\``)
}

/** A crawl that has removed an item, or ended its own login, has not seen the pages that a move could have broken. */
function judgeCrawl(dropped: readonly DroppedPage[] = []): Outcome | null {
  const names = dropped.filter((page) => page.isUnlinked || isSpoiled(page.responses)).map(nameOfPage)
  if (names.length === 0) return null
  return unknown(
    `the crawl changed the app before the fault: ${formatList(names.slice(0, maxNamed))} vanished or stopped working. List the links that act on a GET request under \`accept.pages\``,
  )
}

function findProblems(drill: Drill): readonly Outcome[] {
  const { moves, context } = drill
  const { runbook, evidence, steps, interruption } = context.record
  const { error, droppedPages, serverErrorPages = [] } = evidence.appState!
  const outcomes = moves
    .filter(({ isServing }) => isServing || !expectsFinalOutage(runbook))
    .map((move) => judgeMove(move, drill))
  // A page that one move has broken usually stays broken.
  const first =
    outcomes.find((outcome) => outcome?.status === 'fail') ?? outcomes.find(Boolean) ?? judgeCrawl(droppedPages)
  if (first) return [first]
  if (serverErrorPages.length > 0)
    return [
      unknown(
        `${formatCount(serverErrorPages.length, 'page')} had a server error on the real backup, even before the loss, such as ${quoteOutput(serverErrorPages[0]!)}. If that is normal in a drill, list it under \`accept.pages\``,
      ),
    ]
  if (error !== undefined) return [unknown(`the pages could not be compared: ${error}`)]
  // The rules about outages judge an app that does not work at the end.
  const compared = moves.filter((move) => move.isConclusive || move === moves.at(-1))
  const isCompared = (kind: string): boolean => compared.some(({ command }) => command === kind)
  const unchecked = steps.find(({ action, failed }) => action !== null && failed === null && !isCompared(action))
  if (unchecked === undefined || interruption !== null) return []
  return [unknown(`the pages were not compared after the ${unchecked.action}; add "wait-for: { event: steady }" to it`)]
}

/** The number of pages in the largest conclusive comparison. */
export const countCompared = ({ moves }: Drill): number =>
  Math.max(0, ...moves.map(({ pages, isConclusive }) => (isConclusive ? pages.length : 0)))

export const pagesSurvive: Rule = {
  id: 'pages-survive',
  kind: 'safety',
  summary:
    'The pages, images and downloads that worked before a failover or a restore work afterwards, with a new login if necessary.',
  remedy:
    'Find the data that these pages need, and replicate it or back it up. If a page is expected to change, list it under `accept.pages`.',
  appliesAtRest: true,
  excusedBy: [],
  isIndependentOfLoad: true,
  presentation: { label: 'pages', subject: 'state', isSelfExplanatory: true, isHeadline: true, topics: [] },
  notApplicable(drill) {
    const reason = whyNotCompared(drill)
    if (reason !== null) return reason
    if (findProblems(drill).length > 0) return null
    if (countCompared(drill) === 0) return 'no page was compared'
    return drill.moves.at(-1)!.isConclusive ? null : 'the app did not work at the end'
  },
  judge(drill) {
    const count = countCompared(drill)
    const subject = count === 1 ? 'the one compared page still works' : `all ${count} compared pages still work`
    const { failedPages = [] } = drill.context.record.evidence.appState!
    const omission = `. ${formatCount(failedPages.length, 'stated page')} did not work even before, such as ${quoteOutput(failedPages[0] ?? '')}`
    return passUnless(findProblems(drill), failedPages.length === 0 ? subject : subject + omission)
  },
}

/** A table is not called lost if it has all of its rows. */
function subjectOf({ location, definition }: Pick<Part, 'location' | 'definition'>): string {
  return definition === undefined ? location : `the definition of ${location}`
}

const itemsOf = (parts: readonly Part[]): readonly StateItem[] => parts.map(({ item }) => item)

/** Release 0.1.0 compared this many rows of each table, and its records name the tables that had more. */
const rowsPerSample = 5000

function describeUncomparedRows({ partialTables = [], busyTables = [] }: AppStateEvidence): readonly string[] {
  const [partial, busy] = [partialTables, busyTables].map((names) => formatFirstFew(names, maxNamed))
  return [
    partial && `Only the first ${formatCount(rowsPerSample, 'row')} of ${partial} were compared`,
    busy && `A command could have changed the newer rows of ${busy} unnoticed`,
  ].flatMap((sentence) => sentence || [])
}

function describeRecomputedViews({ appState, stateAtRest }: Drill['context']['record']['evidence']): readonly string[] {
  const holders = [stateAtRest, appState]
    .flatMap((state) => state?.comparisons ?? [])
    .flatMap(({ atRest }) => atRest?.afterMove ?? [])
  const names = [...new Set(holders.flatMap(({ store }) => store?.recomputed ?? []))]
  if (names.length === 0) return []
  return [
    `The rows of ${formatFirstFew(names, maxNamed)} were not compared, because a restore refreshes each materialized view`,
  ]
}

const maxDetails = 12

function describeOpenRows(rows: readonly StateRow[]): readonly string[] {
  const lines = rows.filter(({ isOpen }) => isOpen).map((row) => `${subjectOf(row)} is ${row.state}: ${row.evidence}.`)
  if (lines.length <= maxDetails + 1) return lines
  return [...lines.slice(0, maxDetails), `The report lists ${lines.length - maxDetails} more.`]
}

const partsSurvive: Rule = {
  id: 'parts-survive',
  kind: 'safety',
  summary:
    'Each store, volume and service that a failover or a restore displaces is verified afterwards, or the topology accepts its loss.',
  remedy: 'Replicate or copy the part, or list it under `accept.parts`.',
  appliesAtRest: true,
  excusedBy: [],
  isIndependentOfLoad: true,
  presentation: {
    label: 'state',
    subject: 'state',
    isSelfExplanatory: true,
    isHeadline: true,
    topics: [],
    details: ({ state }) => describeOpenRows(state?.rows ?? []),
  },
  notApplicable({ moves, context: { record } }) {
    if (moves.some(({ items }) => items.length > 0)) return null
    return record.runbook.case?.isAtRest && record.interruption === null ? null : 'no part was displaced'
  },
  judge(drill) {
    if (drill.moves.length === 0)
      return unknown(
        `the data was not compared: ${drill.context.record.evidence.appState?.error ?? 'no manifest was taken'}`,
      )
    const parts = takeInventory(drill)
    const { lost = [], unverified = [] } = Object.groupBy(openPartsOf(parts), ({ state }) => state)
    const { verified = [], accepted = [] } = Object.groupBy(parts, ({ state }) => state)
    if (lost.length > 0)
      return fail(`${formatFirstFew([...new Set(lost.map(subjectOf))], maxNamed)} ${wasOrWere(lost.length)} lost`)
    if (unverified.length > 0) return unknown(`nothing shows that ${nameAll(itemsOf(unverified))} would survive`)
    if (drill.context.stack.isAvailabilityOnly && !drill.context.record.runbook.case?.isAtRest)
      return unknown('the workload has no write, so nothing shows that the database would survive')
    if (verified.length + accepted.length < parts.length)
      return { status: 'not-applicable', reason: 'other rules judge the parts that were not verified' }
    const count = `${verified.length} of ${formatCount(parts.length, 'part')} ${wasOrWere(verified.length)} verified`
    const names = accepted.map(({ location, item }) => {
      const reason = reasonForAccepting(item, drill.context.record.runbook.topology)
      return reason === undefined ? location : `${location} (${reason})`
    })
    const summary =
      accepted.length === 0
        ? count
        : `${count}, and the topology accepts the loss of ${formatFirstFew(names, maxNamed)}`
    const { evidence } = drill.context.record
    return pass(
      [summary, ...describeUncomparedRows(evidence.appState!), ...describeRecomputedViews(evidence)].join('. '),
    )
  },
}

export const stateRules: readonly Rule[] = [partsSurvive, pagesSurvive]
