// Users who must log in again after a fault. The load clients and the pages of a move both show that.
import type { RecordedLogout } from '#schema/record/logins.ts'
import { formatCount, formatMs } from '#schema/values.ts'
import { type Disturbance, endedAgeMs, type LogoutGroup, Logouts, spanOf } from '../measure/logouts.ts'
import type { Drill } from '../measure/measure.ts'
import type { Move } from '../measure/state/state.ts'
import { followsFailedRecovery } from './presentation.ts'
import { defect, fail, type Outcome, pass, type Rule, unknown } from './rule.ts'
import { countCompared, nameAll, whyNotCompared } from './state.ts'

const warning = (reason: string): Outcome => ({ status: 'warning', reason: `${reason}.` })

/** The time at which a page was requested does not show when its login ended, so nothing excuses that. */
function failure(reason: string, logout: RecordedLogout): Outcome {
  return defect('logout', fail(reason, logout.sign === 'page' ? [] : [{ kind: 'event', ...spanOf(logout) }]))
}

function logoutsOf({ context, incidents }: Drill): Logouts {
  const outages = incidents
    .filter(({ cause }) => cause.kind === 'unexplained' || context.record.runbook.traits?.infersIncidents)
    .map(({ cause, restored }): Disturbance => ({
      name: 'an outage',
      fromMs: cause.t0Ms,
      toMs: cause.t0Ms + (restored.ms ?? Infinity),
    }))
  // Otherwise, an outage that follows a fault would shield that fault from blame.
  return new Logouts(context.record, context.record.faults.length === 0 ? outages : [])
}

/**
 * Judges a login that no longer works; null if it has expired on its own.
 * @param subject states the logout, without a full stop
 * @param remedy is undefined if a logout is allowed, and may be empty
 */
function judgeEnded(
  logouts: Logouts,
  logout: RecordedLogout,
  subject: string,
  remedy: string | undefined,
): Outcome | null {
  const lifetime = logouts.lifetimeOf(logout)
  if (lifetime === 'expired') return null
  if (lifetime === 'varying') return warning(`${subject}. Logins also end without a fault, so this may be chance`)
  const doubt = `${subject}. The login was ${formatMs(endedAgeMs(logout))} old, and may have expired`
  if (remedy === undefined) return warning(lifetime === 'untested' ? doubt : subject)
  if (lifetime === 'lasting' && (logout.retry?.state === 'ended' || logout.sign === 'page'))
    return failure(subject + remedy, logout)
  return unknown(`${doubt}. Run this case again${remedy}`)
}

function remedyOf(logouts: Logouts, group: LogoutGroup): string | undefined {
  if (!logouts.isForbidden(group)) return undefined
  const services = logouts.blamedDependencies(group)
  if (services.length === 0) return ''
  return `. To accept a logout, add \`accept: { logouts: [${services.join(', ')}] }\` to the topology`
}

function judgeGroup(logouts: Logouts, group: LogoutGroup): Outcome | null {
  const cause = (group.causes.findLast(({ fault }) => !fault?.outside) ?? group.causes[0]!).name
  const remedy = remedyOf(logouts, group)
  const inState = (state: string): readonly RecordedLogout[] =>
    group.logouts.filter(({ retry }) => retry?.state === state)

  const removed = inState('removed').find((logout) => !logouts.isNormal(logout))
  if (removed !== undefined) {
    const reason = `Users must log in again after ${cause}, because the app removed their valid login from the cookies`
    return remedy === undefined ? warning(reason) : failure(reason + remedy, removed)
  }
  const demands = group.logouts.filter(({ sign }) => sign === 'demand')
  const isDenied = demands.some((logout) => logout.retry?.state === 'valid' && !logouts.isNormal(logout))
  const [youngest] = inState('ended').toSorted((left, right) => endedAgeMs(left) - endedAgeMs(right))
  const isUntested = demands.every(({ retry }) => retry === undefined || retry.state === 'untested')
  const ended = youngest ?? (isUntested ? demands[0] : undefined)
  const outcome = ended && judgeEnded(logouts, ended, `The load clients had to log in again after ${cause}`, remedy)
  if (outcome || !isDenied) return outcome ?? null
  return warning(
    `The app asked for a login after ${cause}, although the old one worked again later. A client that believes this logs its user out, so return status 503 instead`,
  )
}

function judgeMove(drill: Drill, logouts: Logouts, { leftBehind }: Move): Outcome | null {
  const alternative = leftBehind.length === 0 ? '' : `, or depend on ${nameAll(leftBehind, 'disjunction')}`
  const subject = `Users must log in again. Their sessions may be in the app's memory${alternative}`
  const isRequired = drill.context.record.runbook.objectives.sessions !== undefined
  const ended = logouts.ofPages.find(({ retry }) => retry?.state === 'ended')
  if (ended !== undefined) return judgeEnded(logouts, ended, subject, isRequired ? '' : undefined)
  return isRequired ? fail(subject) : warning(subject)
}

function findProblems(drill: Drill, logouts: Logouts): readonly Outcome[] {
  const move = drill.moves.find(({ loggedOut, isConclusive }) => isConclusive && loggedOut.length > 0)
  const ofMove = move && judgeMove(drill, logouts, move)
  const ofLoad = logouts.groups.flatMap((group) => judgeGroup(logouts, group) ?? [])
  if (!ofMove) return ofLoad
  // The pages also tell where the sessions may be, so the same result of the load adds nothing.
  return [ofMove, ...ofLoad.filter(({ status }) => status !== ofMove.status)]
}

function describePass(drill: Drill, logouts: Logouts): string {
  const all = [...logouts.groups.flatMap((group) => group.logouts), ...logouts.ofPages]
  const hasExpired = all.some(
    (logout) =>
      (logout.sign === 'demand' || logout.retry?.state === 'ended') && logouts.lifetimeOf(logout) === 'expired',
  )
  if (hasExpired) return 'the logins that ended would also have expired without a fault'
  const { length } = logouts.spontaneous
  if (length > 0) return `${formatCount(length, 'login')} ended, but none during a fault or an outage`
  return countCompared(drill) > 0 ? 'no page needed a new login' : 'no client had to log in again'
}

export const sessions: Rule & { readonly id: 'sessions' } = {
  id: 'sessions',
  kind: 'objective',
  summary:
    'A login from before a fault is valid afterwards, unless it expires on its own. The failover or crash of a required dependency must keep it. In any other drill without `kept`, its loss is a warning.',
  remedy:
    'Keep the session when a store returns an error. Keep sessions in a durable, replicated store, and give all regions the same keys. To accept a logout, list the dependency under `accept.logouts`.',
  appliesAtRest: true,
  excusedBy: ['outside-fault'],
  presentation: {
    subject: 'state',
    isSelfExplanatory: true,
    isHeadline: true,
    omitsLimit: true,
    namesCause: true,
    impact: 'degraded',
    topics: [],
    isConsequence: followsFailedRecovery,
  },
  target: ({ context }) => context.record.runbook.objectives.sessions,
  notApplicable(drill) {
    if (findProblems(drill, logoutsOf(drill)).length > 0) return null
    const { evidence, load } = drill.context.record
    if (countCompared(drill) === 0) {
      if (evidence.logins === undefined) return whyNotCompared(drill) ? 'no login was observed' : 'no page was compared'
      if (load === null || drill.moves.length > 0) return 'no page was compared'
      const isDown = drill.incidents.some(({ restored }) => restored.ongoingOutageMs !== null)
      return isDown ? 'the app did not work at the end' : null
    }
    if (!drill.moves.some(({ hasLogin }) => hasLogin)) return 'the workload has no login'
    // The rule `pages-survive` reports an app that nobody can log in to.
    const isUnusable = drill.moves.some(({ loginError, broken }) => loginError !== undefined && broken.length > 0)
    return isUnusable ? 'no login worked' : null
  },
  judge(drill) {
    const logouts = logoutsOf(drill)
    const problems = findProblems(drill, logouts)
    return problems.length > 0 ? problems : pass(describePass(drill, logouts))
  },
}
