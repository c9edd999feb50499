// The state of an app that stays behind when other containers, or a restored store, take over.
import { type ComparedPage, locationOf, type StateItem } from '#schema/record/app-state.ts'
import { expectsFinalOutage } from '#schema/runbook/runbook-steps.ts'
import { formatCount, formatList } from '#schema/values.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import type { Drill } from '../measure/measure.ts'
import { findDefect } from '../measure/state/pages.ts'
import { additionsFor } from '../measure/state/plan.ts'
import { distinctItems, hasPurpose, hasSessions, isCarried, lostFilesOf, type Move } from '../measure/state/state.ts'
import { isVerified } from '../measure/state/verified.ts'
import { policy } from '../policy.ts'
import { fail, finding, type Outcome, pass, passUnless, type Rule, unknown } from './rule.ts'

const maxNamed = 4

function nameAll(items: readonly StateItem[], type: 'conjunction' | 'disjunction' = 'conjunction'): string {
  const names = distinctItems(items).map(locationOf)
  const shown = names.length > maxNamed + 1 ? [...names.slice(0, maxNamed), `${names.length - maxNamed} more`] : names
  return formatList(shown, type)
}

function whyNotCompared({ context: { record } }: Drill): string | null {
  return record.evidence.appState === undefined ? 'no state can stay behind in this drill' : null
}

/** Describes a page's symptom as a predicate, such as `asks for a login`. */
export function describeSymptom({ reading }: ComparedPage): string {
  const { quote = '', wasReplaced } = reading.lackedText ?? {}
  const symptoms = {
    'no-answer': 'got no usable answer',
    login: 'asks for a login',
    status: `has status ${reading.status}`,
    rejected: 'lacks the expected content',
    error: `says ${quoteOutput(reading.error ?? '')}`,
    content: reading.keptRatio === undefined ? 'is another file' : 'has lost its content',
    text: `${wasReplaced ? 'shows something else in place of' : 'lacks the text'} ${quoteOutput(quote)}`,
  }
  return symptoms[findDefect(reading)!]
}

/** A path comes from the app's links, and so may contain personal data or a token. */
export const nameOfPage = ({ name }: ComparedPage): string =>
  name.startsWith('/') ? quoteOutput(name) : `the request "${name}"`

/** Whether a page is certainly broken. A page that only has different text in one region may be meant to differ. */
const isSurelyBroken = ({ reading: { lackedText } }: ComparedPage): boolean => lackedText?.wasReplaced !== true

function describeCauses(move: Move, subject: string): string {
  const { broken, needed, suspected, isUnexplained, callers, loginError } = move
  const { absent = [], present = [] } = Object.groupBy(suspected, ({ kind, successor }) =>
    successor === null && ['service', 'store'].includes(kind) ? 'absent' : 'present',
  )
  const sentences = loginError === undefined ? [] : [`A new login fails (${loginError})`]
  const { length: explained } = broken.filter(({ namedFolders }) => namedFolders)
  const isDivided = explained > 0 && explained < broken.length
  const may = `${isDivided ? 'The rest' : subject} may ${needed.length === 0 || isDivided ? '' : 'also '}need`
  if (isDivided)
    sentences.push(`${explained} of them ${explained === 1 ? 'lacks' : 'lack'} files in ${nameAll(needed)}`)
  else if (needed.length > 0) sentences.push(`The missing files are in ${nameAll(needed)}`)
  if (absent.length > 0) sentences.push(`${may} ${nameAll(absent)}, which nothing has replaced`)
  for (const { service } of absent.filter((item) => callers.has(item.service)))
    sentences.push(`The traffic shows that ${formatList(callers.get(service)!)} used ${service}`)
  if (present.length > 0) sentences.push(`${may} ${nameAll(present)}, which stayed behind`)
  if (isUnexplained)
    sentences.push("The data may be in the app's memory, or in a folder whose name suggests logs or a cache")
  return sentences.map((sentence) => `. ${sentence}`).join('')
}

function judgeMove(move: Move): Outcome | null {
  const { pages, broken, unanswered, suspected, isConclusive, command } = move
  const when = command === 'failback' ? ' after the failback' : ''
  // The rules about outages judge an app that did not work at all.
  if (!isConclusive)
    return suspected.length === 0 ? null : unknown(`the app did not work${when}${describeCauses(move, 'It')}`)
  const { named = [], unnamed = [] } = Object.groupBy(broken, (page) => (page.namedFolders ? 'named' : 'unnamed'))
  const typical = 2 * named.length >= unnamed.length ? broken : unnamed
  const example = typical.find(isSurelyBroken) ?? broken.find(isSurelyBroken) ?? broken[0] ?? unanswered[0]
  if (example === undefined) return null
  const count = broken.length || unanswered.length
  const verb = count === 1 ? `works${when}:` : `work${when}, such as`
  const reason = `${count} of ${formatCount(pages.length, 'page')} no longer ${verb} ${nameOfPage(example)}, which ${describeSymptom(example)}`
  const explanation = describeCauses(move, count === 1 ? 'It' : 'They')
  if (broken.some(isSurelyBroken) || suspected.some(({ successor }) => successor === null))
    return fail(reason + explanation)
  if (broken.length === 0) return unknown(reason + explanation)
  const difference = `after the move, ${nameOfPage(example)} ${describeSymptom(example)}, which returns after the next one`
  return unknown(`${difference}${explanation}. If the page is meant to differ, list it under \`accept.pages\``)
}

function findProblems({ moves, context: { record } }: Drill): readonly Outcome[] {
  const { runbook, evidence, steps, interruption } = record
  const { error, isCutShort } = evidence.appState!
  const outcomes = moves.filter(({ isServing }) => isServing || !expectsFinalOutage(runbook)).map(judgeMove)
  // A page that one move has broken usually stays broken.
  const first = outcomes.find((outcome) => outcome?.status === 'fail') ?? outcomes.find(Boolean)
  if (first) return [first]
  if (error !== undefined) return [unknown(`the pages could not be compared: ${error}`)]
  const lost = moves
    .flatMap(({ items }) => items)
    .filter((item) => item.kind === 'files' && lostFilesOf(item) > 0 && !isCarried(item, runbook.topology.secondRegion))
  if (isCutShort && lost.length > 0 && moves[0]!.pages.length < policy.minCollectedPages)
    return [
      unknown(
        `the files in ${nameAll(lost)} stayed behind, and the app answered too few requests to show whether a page needs them; stop other work on this machine, or raise the app's rate limit`,
      ),
    ]
  const isCompared = (kind: string): boolean => moves.some(({ command }) => command === kind)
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
  excusedBy: [],
  isIndependentOfLoad: true,
  notApplicable(drill) {
    const reason = whyNotCompared(drill)
    if (reason !== null) return reason
    return countCompared(drill) === 0 && findProblems(drill).length === 0 ? 'no page was compared' : null
  },
  judge(drill) {
    const count = countCompared(drill)
    const subject = count === 1 ? 'the one compared page still works' : `all ${count} compared pages still work`
    return passUnless(findProblems(drill), subject)
  },
}

function describeLogout({ sessionHolders }: Move, drill: Drill): string {
  if (sessionHolders.length === 0) return "Users must log in again. Their sessions may be in the app's memory."
  const { topology, objectives } = drill.context.record.runbook
  const additions = [...additionsFor(topology.secondRegion, sessionHolders)].map(
    ([key, names]) => `${formatList(names)} to second-region.${key}`,
  )
  // Omit the advice if `sessions` is an objective, because the report then suggests the fix separately.
  const isNamed = sessionHolders.some(hasSessions)
  const advice =
    additions.length === 0 || objectives.sessions
      ? ''
      : ` To ${isNamed ? 'keep them' : 'test that'}, add ${formatList(additions)}.`
  const belief = isNamed ? 'probably' : "are in the app's memory, or"
  return `Users must log in again. Their sessions ${belief} depend on the data in ${nameAll(sessionHolders, 'disjunction')}.${advice}`
}

export const sessions: Rule & { readonly id: 'sessions' } = {
  id: 'sessions',
  kind: 'objective',
  summary: 'A login from before a failover or a restore is valid afterwards. Without `kept`, its loss is a warning.',
  remedy: 'Keep sessions in a replicated store, and give all regions the same keys.',
  excusedBy: [],
  target: ({ context }) => context.record.runbook.objectives.sessions,
  notApplicable(drill) {
    if (countCompared(drill) === 0) return whyNotCompared(drill) ?? 'no page was compared'
    if (!drill.moves.some(({ hasLogin }) => hasLogin)) return 'the workload has no login'
    // The rule `pages-survive` reports an app that nobody can log in to.
    const isUnusable = drill.moves.some(({ loginError, broken }) => loginError !== undefined && broken.length > 0)
    return isUnusable && drill.moves.every(({ loggedOut }) => loggedOut.length === 0) ? 'no login worked' : null
  },
  judge(drill) {
    const isRequired = drill.context.record.runbook.objectives.sessions !== undefined
    const move = drill.moves.find(({ loggedOut, isConclusive }) => isConclusive && loggedOut.length > 0)
    if (move !== undefined) return { status: isRequired ? 'fail' : 'warning', reason: describeLogout(move, drill) }
    return pass('no page needed a new login')
  },
}

const generatedKeys = finding({
  id: 'generated-keys',
  summary: 'A service that takes over has the same secret keys as the one that it replaces.',
  remedy: "Supply the keys from the service's configuration, instead of letting it generate them.",
  notApplicable: whyNotCompared,
  find({ moves }) {
    const keys = moves.flatMap(({ lostKeys }) => lostKeys)
    if (keys.length === 0) return null
    return `The generated keys in ${nameAll(keys)} stayed behind. Anything that they have signed or encrypted, such as tokens and two-factor secrets, is then unusable. Supply them from configuration.`
  },
})

/** Whether a page has lost words, which the load or the passing of time may also have removed. */
const hasLostWords = ({ reading }: ComparedPage): boolean =>
  findDefect(reading) === null && (reading.keptRatio ?? 1) < 1 && reading.hasNewRows !== true

const stateUntested = finding({
  id: 'state-untested',
  summary:
    'Each folder or store that may stay behind in a failover is either verified, or needed by a request that would reveal its loss.',
  remedy: 'Create such data in `setup`, and add a request that reads it.',
  notApplicable: whyNotCompared,
  find(drill) {
    const { moves } = drill
    if (countCompared(drill) === 0)
      return "No page was compared after the fault, so the app's files were not tested. Add a request that reads one."
    const explained = moves.flatMap((move) => [
      move.needed,
      move.suspected,
      move.sessionHolders,
      move.jobHolders,
      move.lostKeys,
    ])
    const known = new Set(explained.flat().map(locationOf))
    const isCache = (item: StateItem): boolean =>
      item.kind === 'derived' || (item.kind === 'store' && hasPurpose(item, 'cache'))
    const untested = distinctItems(moves.flatMap(({ items }) => items)).filter(
      (item) => !known.has(locationOf(item)) && !isVerified(item, drill) && !item.isDatabase && !isCache(item),
    )
    const { pattern, copies = [] } = drill.context.record.runbook.topology.secondRegion ?? {}
    if (untested.length === 0 && pattern === 'one-writer' && copies.length > 0)
      return 'Files are copied only from region a to region b, so those that users store in region b are missing in region a until a failback. Keep them in a store that both regions share.'
    if (untested.length === 0) return null
    const changed = moves.flatMap(({ pages }) => pages).find(hasLostWords)
    if (changed === undefined)
      return `No compared page needed ${nameAll(untested, 'disjunction')}, and nothing shows that their data would survive. Create such data in \`setup\`, and add a request that reads it.`
    return `Nothing shows that the data in ${nameAll(untested)} would survive, and ${nameOfPage(changed)} has lost a part of its text. Check whether that page needs the data.`
  },
})

export const stateRules: readonly Rule[] = [pagesSurvive, generatedKeys, stateUntested]
