// States the weaknesses of a map in plain sentences, the worst first. They never affect the verdict.
import { blamesOf, diagnosedFixes } from '#schema/journal/diagnosis.ts'
import { isLossPartial, type Journal } from '#schema/journal/journal.ts'
import {
  type Discovery,
  hasNoResult,
  isFailure,
  isMostlySlow,
  isThirdParty,
  type MapCell,
  type MapFault,
  type MapRow,
  usesOf,
  type Weakness,
  workersOf,
} from './schema.ts'
import { effectName } from '#schema/load/effect.ts'
import { slowRoundTripMs } from '#features/app-failover/cases/table.ts'
import { resultOf, wasViolated } from '#schema/journal/rules.ts'
import { otherHosts } from '#schema/world/third-parties.ts'
import { formatCount, formatList, formatMs } from '#schema/values.ts'
import { canLoseWrites } from '#judge/measure/history/accepted-loss.ts'
import { explainAcceptedChange } from '#judge/rules/responses.ts'

interface Case {
  readonly row: MapRow
  /** The row's cells for HTTP requests, which excludes the cell for background jobs (`effectName`). */
  readonly requests: readonly MapCell[]
  readonly journal: Journal
  readonly discovery: Discovery
}

interface Finding {
  /** Completes "When app's cache is silent, …". */
  readonly text: string
  readonly fix?: string
  readonly symptom?: Weakness['symptom']
  /** Orders findings of one kind; the highest comes first. */
  readonly weight?: number
}

type Finder = (drillCase: Case) => Finding | null

/** Draining a queue can explain a recovery time up to this limit. A longer recovery is reported as a weakness. */
const slowRecoveryMs = 5000

const flagged = (cells: readonly MapCell[], flag: MapCell['flags'][number]) =>
  cells.filter(({ flags }) => flags.includes(flag))

/** Returns a clause such as "ping and product hang". */
function clause(cells: readonly MapCell[], verb: string): string {
  return `${formatList(cells.map(({ request }) => request))} ${verb}${cells.length === 1 ? 's' : ''}`
}

const problems: Readonly<Record<string, string>> = {
  'app-recovery': 'requests do not return to normal in time after it is back',
  'writes-arrive': 'jobs or other parts of writes are late or lost',
  rpo: 'acknowledged writes are lost',
}

function failed(id: string, symptom?: Weakness['symptom']): Finder {
  return ({ journal }) => {
    const result = resultOf(journal, id)
    let text = problems[id] ?? result.reason
    // The reason of a failed rule is already printed with the verdict, so it is not repeated here.
    if (id in problems && result.status !== 'fail') text += ` (${result.reason})`
    if (!wasViolated(result)) return null
    const [diagnosed] = diagnosedFixes(journal, 'loss', 'jobs', 'outage')
    if (diagnosed !== undefined) return { text, fix: diagnosed }
    return { text, symptom }
  }
}

/** The rules that show that an app did not return to normal after the heal. */
const recoveryRules = ['app-recovery', 'error-rate', 'latency-after-recovery', 'service-recovery']

const hungConnections = failed('pool-recovery', 'hung')

/**
 * Finds an app that did not recover. Omits a rule that failed because the app exited, which the finder `crash` reports.
 */
const missedRecovery: Finder = (drillCase) => {
  const symptom = hungConnections(drillCase) === null ? 'stays-down' : 'hung'
  const rules = recoveryRules.filter((id) => !resultOf(drillCase.journal, id).impacts?.includes('crash'))
  const finding = rules.map((id) => failed(id, symptom)(drillCase)).find(Boolean) ?? null
  const { fault, caller, callee } = drillCase.row
  const hasGivenUp = drillCase.journal.advice?.some((advice) => advice.symptom === 'stays-down')
  if (finding?.symptom !== 'stays-down' || fault !== 'startup' || !hasGivenUp) return finding
  const fix = `Keep trying to connect to ${callee} after a failure at startup, or exit so that a restart policy starts ${caller} again.`
  return { ...finding, fix }
}

const deadlineFix = ({ caller, callee }: MapRow, limit: string): string =>
  `Give each call from ${caller} to ${callee} a deadline${limit}. A connect timeout is not enough, because the host accepts the connection.`

/**
 * Wraps a finder of stalled work. If the dependency is a third party, the suggested fix becomes a deadline on each
 * call, because the usual fixes are meant for data stores.
 * @param worse finders of worse symptoms of the same blocked calls; if one of them matches, this finding is omitted
 */
function unlessWaiting(find: Finder, ...worse: Finder[]): Finder {
  return (drillCase) => {
    const finding = find(drillCase)
    if (finding === null || !isThirdParty(drillCase.discovery, drillCase.row) || drillCase.row.exited) return finding
    if (worse.some((other) => other(drillCase) !== null)) return null
    return { ...finding, fix: deadlineFix(drillCase.row, ''), symptom: 'blocking' }
  }
}

/**
 * Finds requests that hang on a third party and still hang after the heal. The simulated third party never answers a
 * call that it has accepted, so a missing deadline causes both the hang and the failure to recover.
 */
const endlessHang: Finder = (drillCase) => {
  const finding =
    isThirdParty(drillCase.discovery, drillCase.row) && missedRecovery(drillCase) ? hangDuringFault(drillCase) : null
  return (
    finding && {
      ...finding,
      text: `${finding.text}. ${drillCase.row.caller} does not recover in time, because its calls keep waiting`,
    }
  )
}

const noRecovery: Finder = (drillCase) =>
  endlessHang(drillCase) ?? unlessWaiting(missedRecovery, damage('writes-arrive'))(drillCase)
const hang: Finder = (drillCase) => (endlessHang(drillCase) ? null : hangDuringFault(drillCase))

/** Returns the finder for a rule about lost writes or jobs. If the diagnosis knows the cause, it supplies the fix. */
function damage(id: string): Finder {
  return (drillCase) => failed(id, blamesOf(drillCase.journal)[0]?.symptom)(drillCase)
}

/** Finds lost writes. The finder for the rule `writes-arrive` reports a loss of only jobs or other parts instead. */
const loss: Finder = (drillCase) =>
  resultOf(drillCase.journal, 'rpo').defects || isLossPartial(drillCase.journal) ? null : damage('rpo')(drillCase)

/**
 * Finds the settings that can lose data. A map omits the findings `accepted-loss` and `lossy-settings`, which would
 * otherwise report them.
 */
const lossySettings: Finder = (drillCase) => {
  const { lossySettings: settings, isCache } = drillCase.journal.faults.find(canLoseWrites)?.crash ?? {}
  if (settings === undefined || isCache || loss(drillCase) !== null) return null
  return {
    text: `it can lose acknowledged writes, because it runs with ${formatList(settings.map(({ setting }) => setting))}`,
    fix: settings.map(({ remedy }) => remedy).join(' '),
  }
}

const crash: Finder = ({ row: { exited } }) =>
  exited ? { text: `${formatList(exited)} exited`, symptom: 'exited' } : null

/**
 * Finds requests that hang during the fault. The app may have a timeout of its own that is longer than the client's.
 */
const hangDuringFault: Finder = ({ row, requests, journal, discovery }) => {
  const timeout = formatMs(journal.mapBasis!.timeoutMs)
  const hanging = requests.filter((cell) => cell.behavior === 'hangs' && !isMostlySlow(cell))
  if (hanging.length === 0 || row.fault === 'slow' || row.caller === null) return null
  const collateral = flagged(hanging, 'collateral')
  const isDeceptive = flagged(hanging, 'optional-until-silent').length > 0
  let text = hanging.length === requests.length ? 'every request hangs' : clause(hanging, 'hang')
  text += collateral.length > 0 ? `, although ${clause(collateral, 'never use')} it` : ` for at least ${timeout}`
  const isOutside = isThirdParty(discovery, row)
  if (isDeceptive && !isOutside) text += `. Requests succeed while ${row.callee} is stopped, so it only looks optional`
  let fix =
    row.fault === 'silent'
      ? `Set connect and read timeouts for ${row.callee} in ${row.caller}, below the client's ${timeout} (load.timeout). They must close the connection and resend no write.`
      : `Limit how long ${row.caller} retries or queues its calls to ${row.callee}.`
  if (isOutside) fix = deadlineFix(row, ` below the client's ${timeout} (load.timeout)`)
  if (collateral.length > 0) fix += ' Add a circuit breaker, so that waiting calls cannot occupy every worker.'
  // Rank unexpected hangs first: a team expects an outage when its database is down, but not when its cache is.
  const surprises = Number(isDeceptive) + Number(collateral.length > 0)
  return { text, fix, symptom: 'blocking', weight: surprises * requests.length + hanging.length }
}

const collateralErrors: Finder = ({ row, requests }) => {
  const cells = flagged(requests, 'collateral').filter(({ behavior }) => behavior === 'fails')
  if (cells.length === 0 || row.exited) return null
  const fix = `Keep ${row.callee} out of the health checks and pools that other requests depend on.`
  return { text: `${clause(cells, 'fail')} without ever using it`, fix, weight: cells.length }
}

const errorsOnlyIfSilent: Finder = ({ row, requests }) => {
  const cells = flagged(requests, 'optional-until-silent').filter(({ behavior }) => behavior === 'fails')
  if (cells.length === 0) return null
  return {
    text: `${clause(cells, 'fail')}, although requests succeed while ${row.callee} is stopped`,
    fix: 'Handle a timeout like a refused connection, but do not repeat a write, which may have been applied.',
  }
}

const misleadingStatus: Finder = ({ requests }) => {
  const cells = flagged(requests, 'misleading-status')
  if (cells.length === 0) return null
  const statuses = [...new Set(cells.map(({ status }) => status))].join(' or ')
  return {
    text: `${clause(cells, 'fail')} with status ${statuses}, which hides the outage`,
    fix: 'Return 503, so that alerts fire. Clients may then retry, so make writes idempotent.',
    weight: cells.length,
  }
}

const logout: Finder = ({ journal }) => {
  const { status, reason } = resultOf(journal, 'sessions')
  if (status === 'warning') return { text: `logins are affected. ${reason.replace(/\.$/, '')}` }
  // The reason of a failed rule is already printed with the verdict.
  return status === 'fail' ? { text: 'users must log in again' } : null
}

const changedResponses: Finder = ({ requests }) => {
  const changes = requests.flatMap(({ change }) => (change ? explainAcceptedChange(change) : []))
  if (changes.length === 0) return null
  const fix = [...new Set(changes.map((change) => change.fix))].join(' ')
  return { text: changes.map(({ text }) => text).join('. '), fix, weight: requests.filter(hasNoResult).length }
}

const stuckWorker: Finder = ({ row, discovery }) => {
  if (!row.cells.some(({ request, behavior }) => request === effectName && behavior === 'hangs')) return null
  return {
    text: `${workersOf(discovery, row)} is stuck: writes succeed, but their jobs are not done`,
    fix: 'Alert on the age of the oldest job, because no request shows this outage.',
  }
}

const lateRecovery: Finder = ({ row }) => {
  const cells = row.cells.filter(
    ({ request, behavior, recoveryMs }) =>
      (recoveryMs ?? 0) > slowRecoveryMs && (request !== effectName || behavior !== 'ok'),
  )
  if (cells.length === 0 || row.isNeededToStart) return null
  const weight = Math.max(...cells.map(({ recoveryMs }) => recoveryMs!))
  return {
    text: `${clause(cells, 'recover')} only ${formatMs(weight)} after the heal`,
    weight,
  }
}

/**
 * Finds connections that still hang after the heal. They explain a late recovery, and are a weakness even if requests
 * recover at once, because they eventually exhaust the pool.
 */
const lastingHang: Finder = (drillCase) => {
  const finding = missedRecovery(drillCase) === null ? hungConnections(drillCase) : null
  // Do not claim that requests recover if they have not. `missedRecovery` is also null if an overloaded machine excused
  // the outage.
  if (flagged(drillCase.requests, 'not-recovered').length > 0) return finding
  const effect = lateRecovery(drillCase)?.text.concat(':') ?? 'requests recover, but'
  return finding && { ...finding, text: `${effect} ${finding.text}` }
}

const slowRecovery: Finder = (drillCase) => (hungConnections(drillCase) === null ? lateRecovery(drillCase) : null)

const slowWithout: Finder = ({ row, requests }) => {
  const slow = requests.filter((cell) => cell.behavior === 'slow' || isMostlySlow(cell))
  if (slow.length === 0 || row.fault === 'slow' || row.caller === null) return null
  const weight = Math.max(...slow.map(({ latencyMs }) => latencyMs!))
  return {
    text: `${clause(slow, 'take')} about ${formatMs(weight)}`,
    fix: `Make fewer attempts, or stop calling ${row.callee} for a while after an error.`,
    weight,
  }
}

const manyRoundTrips: Finder = ({ row, requests, discovery }) => {
  const failing = requests.filter(({ behavior }) => isFailure(behavior))
  const slow = requests.filter(({ behavior }) => behavior === 'slow')
  if (row.fault !== 'slow' || failing.length + slow.length === 0) return null
  const longestMs = Math.max(...slow.map(({ latencyMs }) => latencyMs!))
  const verb = failing.every(({ behavior }) => behavior === 'hangs') ? 'hang' : 'fail'
  let text = failing.length > 0 ? clause(failing, verb) : `${clause(slow, 'take')} about ${formatMs(longestMs)}`
  const [most] = usesOf(discovery, row).toSorted((left, right) => right.roundTrips - left.roundTrips)
  if (most !== undefined) text += `; ${most.request} makes ${formatCount(Math.round(most.roundTrips), 'round trip')}`
  return { text, fix: `Batch the calls, or keep ${row.callee} in the region of ${row.caller}.`, weight: failing.length }
}

/**
 * The finders, from the worst weakness to the mildest. A prompt error while a required dependency is down is no
 * weakness.
 */
const finders: readonly Finder[] = [
  loss,
  unlessWaiting(damage('writes-arrive')),
  noRecovery,
  crash,
  failed('graceful-restart'),
  hang,
  collateralErrors,
  errorsOnlyIfSilent,
  misleadingStatus,
  changedResponses,
  unlessWaiting(stuckWorker, damage('writes-arrive'), missedRecovery),
  lastingHang,
  logout,
  lossySettings,
  slowWithout,
  slowRecovery,
  manyRoundTrips,
]

const conditions: Readonly<Record<MapFault, string>> = {
  reset: 'down',
  silent: 'silent',
  slow: `${slowRoundTripMs} ms away`,
  startup: 'down at startup',
  crash: 'killed',
  'rolling-restart': 'restarted one replica at a time',
}

/** @param journals one for each row */
export function findWeaknesses(
  discovery: Discovery,
  rows: readonly MapRow[],
  journals: readonly Journal[],
): readonly Weakness[] {
  const cases = rows.map((row, index): Case => {
    const requests = row.cells.filter(({ request }) => request !== effectName)
    return { row, requests, discovery, journal: journals[index]! }
  })
  return finders.flatMap((find) => {
    const findings = cases.flatMap((drillCase) => {
      const finding = find(drillCase)
      return finding === null ? [] : { weight: 0, ...finding, row: drillCase.row }
    })
    findings.sort((left, right) => right.weight - left.weight)
    const groups = Map.groupBy(findings, ({ row, text }) => JSON.stringify([row.caller, row.callee, text]))
    return [...groups.values()].map((same) => {
      const { row, text, symptom } = same[0]!
      const states = formatList(
        same.map((finding) => conditions[finding.row.fault]),
        'disjunction',
      )
      const isNamedHost = isThirdParty(discovery, row) && row.callee !== otherHosts
      const callee = isNamedHost ? `third party ${row.callee}` : row.callee
      const subject = row.caller === null ? callee : `${row.caller}'s ${callee}`
      const fix = [...new Set(same.flatMap((finding) => finding.fix ?? []))].join(' ') || undefined
      return {
        cases: same.map((finding) => finding.row.name),
        summary: `When ${subject} is ${states}, ${text}.`,
        fix,
        symptom,
      }
    })
  })
}
