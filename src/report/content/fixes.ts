// Suggests what to change after a drill that did not pass.
import { isDeepStrictEqual } from 'node:util'
import { prefer } from '#explain/advice/recognize.ts'
import { registeredStacks } from '#plugins/registry.ts'
import { rpo } from '#judge/rules/objectives/loss.ts'
import { coreRules } from '#judge/rules/table.ts'
import {
  type Advice,
  type Change,
  type DamageSymptom,
  isDamage,
  type Requirement,
  type Symptom,
} from '#schema/journal/client-library.ts'
import { type Blame, blamesOf, diagnosedFixes, type DiagnosisTopic } from '#schema/journal/diagnosis.ts'
import type { Journal } from '#schema/journal/journal.ts'
import type { RuleResult } from '#schema/journal/rules.ts'
import { storeLosses } from '../format/format-metrics.ts'
import { caseJournals } from './cases.ts'
import type { Fact, Instructions } from './content.ts'
import { diagnosesOf } from './diagnosis.ts'
import { rootProblemsOf } from './statements.ts'

export interface Fix {
  readonly text: string
  /** The snippet and the notes that follow the text. */
  readonly instructions?: Instructions
  /** Set for a line to paste. */
  readonly isCommand?: true | undefined
}

/** The remedy for each kind of damage. Each completes the sentence "In SERVICE, …". */
const damageRemedies: Record<DamageSymptom, (store: string) => string> = {
  'split-transaction': () =>
    'never reconnect inside a transaction. After a connection error, fail the request, or repeat the whole transaction if it is idempotent',
  unconfirmed: (store) =>
    `acknowledge a request only after ${store} has confirmed its write or job, and fail it otherwise`,
  'acknowledged-early': () =>
    'leave each job in the queue until it is done, so that it is delivered again after a crash. If the queue reserves a job for its worker, let that reservation expire soon after the worker dies. Make the jobs idempotent first',
  'not-queued': () => 'consume from a durable queue or subscription, and acknowledge each job when it is done',
  dropped: () => 'retry a job after an error, instead of dropping it. Make the jobs idempotent first',
  'two-leaders': () =>
    'stop working as soon as the lock or its connection is lost. No timeout closes the gap completely, so also claim each job in the transaction that records its result',
  repeated: () =>
    'make the jobs idempotent, for example with a unique key. No setting helps, because work that is never lost is sometimes repeated',
  stopped: () => 'notice a lost connection, reconnect and consume again, or exit so that a restart policy takes over',
  'redelivered-late': () =>
    'shorten the time after which an unfinished job is delivered again, but not below that of the longest job. If that time is fixed, release the jobs of each worker that is certainly dead',
}

const generalRemedies: Record<Exclude<Symptom, DamageSymptom>, string> = {
  exited: 'Handle the errors of idle connections, and let the pool reconnect',
  hung: 'Set a socket timeout that closes its connection and resends nothing, and on Postgres a shorter lock_timeout',
  blocking: 'Set connect and socket timeouts that close their connection and resend nothing',
  'old-address': 'Set a connect timeout, and limit DNS caching',
  'read-only': "Check the server's role when connecting, and discard a connection after a read-only error",
  'stays-down':
    'Keep reconnecting without a limit, and then recreate what the server has lost, such as subscriptions, consumer groups and scripts. Never continue a transaction on a new connection',
  'lost-state':
    'When the store reports that a consumer group, a queue or a script is missing, create it again. No connection setting helps, because the client had reconnected',
  unlimited: "Limit the pool's size, or the number of workers, to less than the database's connection limit",
  duplicates: 'Retry only idempotent writes, for example those with a unique key',
  'not-optional':
    "Give the cache's client short timeouts, no retries and no offline queue. Treat a failed read as a miss, and let entries expire, because an invalidation can fail too",
  'no-fallback':
    "Give the replica's pool short timeouts, and repeat a failed read on the primary, if that can carry the load",
}

export function describeMinimum(packageName: string, version: string): string {
  return `${packageName.slice(packageName.indexOf('/') + 1)} ${version} or later`
}

function describeRequirement({ name, minimum, installed }: Requirement): string {
  const needed = describeMinimum(name, minimum)
  return installed === null
    ? `This needs ${needed}; check your version, which firedrill could not read.`
    : `No known setting helps in the installed version, ${installed}. Upgrade to ${needed}.`
}

/**
 * Returns a note for the case that the app uses a driver directly, not through the library that wraps it, such as an
 * ORM. The wrapper may be installed but unused. The driver's snippet is not shown too, because the two would conflict.
 */
function describeBypass({ library }: Advice, all: readonly Advice[]): readonly string[] {
  const lower = new Set(
    all.flatMap((other) => (other.wrapper === library && other.changes.length > 0 ? other.library! : [])),
  )
  if (lower.size === 0) return []
  return [`If the app uses ${[...lower].join(' or ')} without ${library}, see "advice" in journal.json instead.`]
}

function fixWithoutChange(entry: Advice, all: readonly Advice[]): Fix {
  const { services, symptom, library, isAmbiguous, requirements } = entry
  const users = services.join(', ')
  const caveats = [...requirements.map(describeRequirement), ...describeBypass(entry, all)]
  if (isDamage(symptom)) return { text: [`${library} in ${users}:`, ...caveats].join(' ') }
  let scope = `; the client library of ${users} was not recognized`
  if (library !== null) scope = isAmbiguous ? ` for ${users}` : ` for ${library} in ${users}`
  return { text: [`${generalRemedies[symptom]} (general advice${scope}).`, ...caveats].join(' ') }
}

const retryWarning = 'A write that times out may still be applied, so retry it only if it is idempotent.'

/** Combines the changes that belong at one place in the code. */
export function instructionsOf(changes: readonly Change[], { isPackaged }: Pick<Advice, 'isPackaged'>): Instructions {
  const codes = changes.flatMap(({ code }) => code ?? [])
  const code = codes[0] && {
    workaround: codes.some(({ workaround }) => workaround),
    where: codes[0].where,
    snippet: codes.map(({ snippet }) => snippet).join('\n'),
    server: codes.find(({ server }) => server !== undefined)?.server,
    notes: [...new Set(codes.flatMap(({ notes }) => notes))],
  }
  const cautions = [...new Set(changes.flatMap(({ caution }) => caution ?? []))]
  return { code, isPackaged, cautions, docs: [...new Set(changes.map(({ docs }) => docs))] }
}

/** The changes that one service needs at one place in its code, for all symptoms of the drill. */
interface Edit {
  readonly service: string
  readonly changes: readonly Change[]
  readonly entries: readonly Advice[]
}

function editsOf(all: readonly Advice[]): readonly Edit[] {
  const needs = all
    .filter(({ wrapper }) => wrapper === undefined)
    .flatMap((entry) =>
      entry.services.flatMap((service) => entry.changes.map((change) => ({ service, change, entry }))),
    )
  const places = Map.groupBy(needs, ({ service, change, entry }) =>
    JSON.stringify([service, entry.store, entry.library, change.code?.where]),
  )
  return [...places.values()].map((same) => ({
    service: same[0]!.service,
    changes: [...new Map(same.map(({ change }) => [change.change, change])).values()],
    entries: same.map(({ entry }) => entry),
  }))
}

/** @param edits the same edit in each service that needs it */
function fixForEdits(edits: readonly Edit[], all: readonly Advice[]): Fix {
  const { changes } = edits[0]!
  const entries = edits.flatMap((edit) => edit.entries)
  const { library, isPackaged } = entries[0]!
  const services = [...new Set(edits.map(({ service }) => service))].join(', ')
  const condition = entries.every(({ isAmbiguous }) => isAmbiguous) ? ', if used directly' : ''
  const sentences = [`${library} in ${services}${condition}:`, ...changes.map(({ change }) => change)]
  if (isPackaged) sentences.push('The project does not build this image, so look for that in its configuration.')
  if (changes[0]!.code === undefined) sentences.push('firedrill has not tested this.')
  const requirements = new Set(entries.flatMap((entry) => entry.requirements.map(describeRequirement)))
  sentences.push(...requirements, ...describeBypass(entries[0]!, all))

  const instructions = instructionsOf(changes, { isPackaged })
  const addsTimeout = entries.some(({ symptom }) => symptom === 'hung' || symptom === 'blocking')
  const cautions = addsTimeout ? [...instructions.cautions, retryWarning] : instructions.cautions
  return { text: sentences.join(' '), instructions: { ...instructions, cautions } }
}

/**
 * The fixes for the client libraries. The evidence of all cases is combined, so that a snippet has the same heading in
 * every case.
 * @param drill the journals of all cases
 */
export function fixesForClients(advice: readonly Advice[], drill: readonly Journal[]): readonly Fix[] {
  const all = drill.flatMap((journal) => journal.advice ?? [])
  const isConfirmed = ({ library, services }: Advice): boolean =>
    all.some(
      (other) =>
        other.changes.length > 0 &&
        !other.isAmbiguous &&
        !other.wrapper &&
        other.library === library &&
        isDeepStrictEqual(other.services, services),
    )
  const outermost = advice.filter(({ wrapper }) => wrapper === undefined)
  const alternatives = Map.groupBy(outermost, ({ services, symptom }) => `${services.join()} ${symptom}`)
  const likeliest = [...alternatives.values()].flatMap((entries) => prefer(entries, isConfirmed))
  const sameEdits = Map.groupBy(editsOf(all), ({ changes, entries }) =>
    JSON.stringify([entries[0]!.library, entries[0]!.isPackaged, changes]),
  )
  const fixes = likeliest.flatMap((entry) => {
    if (entry.changes.length === 0) return fixWithoutChange(entry, all)
    return [...sameEdits.values()]
      .filter((edits) => edits.some(({ entries }) => entries.some((other) => isDeepStrictEqual(other, entry))))
      .map((edits) => fixForEdits(edits, all))
  })
  return distinctFixes(fixes)
}

export function distinctFixes(fixes: readonly Fix[]): readonly Fix[] {
  return [...new Map(fixes.map((fix) => [JSON.stringify(fix), fix])).values()]
}

export function fixForBlame({ symptom, services, store = 'a store' }: Blame): Fix {
  return { text: `In ${services.join(', ')}, ${damageRemedies[symptom](store)}.` }
}

/** The fixes for the causes of lost, repeated and late work, in that order, each followed by its snippets. */
export function fixesForDamage(journal: Journal, drill: readonly Journal[]): readonly Fix[] {
  const { advice = [] } = journal
  return blamesOf(journal).flatMap((blame) => {
    const own = advice.filter(({ services }) => services.some((name) => blame.services.includes(name)))
    // The advice for a worker's client library already explains why it stopped.
    if (blame.symptom === 'stopped' && own.some(({ symptom }) => !isDamage(symptom))) return []
    const specific = own.filter(({ symptom }) => symptom === blame.symptom)
    const hasSetting = specific.every(({ changes }) => changes.every(({ code }) => !code?.workaround))
    return [...(hasSetting ? [fixForBlame(blame)] : []), ...fixesForClients(specific, drill)]
  })
}

function settingsBehindLoss({ incidents }: Journal): readonly string[] {
  const causes = incidents.flatMap(({ diagnosis }) => diagnosis?.causes ?? [])
  return [...new Set(causes.flatMap(({ topic, setting }) => (topic === 'loss' ? (setting ?? []) : [])))]
}

/** The fix for lost writes. Replication is to blame only if another member took over. */
function fixForLoss(journal: Journal): string | undefined {
  const { faults, incidents } = journal
  if (blamesOf(journal).some(({ symptom }) => ['unconfirmed', 'split-transaction'].includes(symptom))) return undefined
  if (faults.some(({ emptiedTables }) => emptiedTables?.length)) return 'Store writes in durable tables.'
  if (incidents.some(({ diagnosis }) => diagnosis?.newPrimary?.isResumed === false))
    return 'Replicate synchronously, and promote only a replica that has every acknowledged write.'
  return settingsBehindLoss(journal).length > 0 ? undefined : rpo.remedy
}

/** Whether the advice for the clients replaces the rule's own remedy. */
function hasAdvice(journal: Journal, rule: string): boolean {
  const symptoms = [...(journal.advice ?? []), ...blamesOf(journal)].map(({ symptom }) => symptom)
  const hasAny = (...wanted: Symptom[]): boolean => wanted.some((name) => symptoms.includes(name))
  if (rule === 'no-partial-writes') return hasAny('split-transaction')
  if (rule === 'no-duplicate-rows') return hasAny('duplicates', 'repeated', 'two-leaders')
  if (rule === 'effect' || rule === 'drain-time') return symptoms.some(isDamage)
  if (rule === 'service-recovery' && hasAny('stopped', 'unconfirmed')) return true
  return (
    ['app-recovery', 'pool-recovery', 'service-recovery'].includes(rule) &&
    symptoms.some((name) => name !== 'duplicates' && !isDamage(name))
  )
}

function fixForOutage(journal: Journal): string | undefined {
  if (diagnosedFixes(journal, 'outage').length > 0) return undefined
  const diagnosis = diagnosesOf(journal).main.find(({ topic }) => topic === 'outage')
  const cause = diagnosis?.sentences.find(({ setting }) => setting !== null)
  if (cause !== undefined) return `Check the setting ${cause.setting}.`
  const longest = diagnosis?.rows.find(({ isLongest }) => isLongest)
  if (longest?.setting) return `Shorten the longest phase, ${longest.phase}, with the setting ${longest.setting}.`
  const hasCause = diagnosis?.sentences.some(({ isCause }) => isCause)
  const start = hasCause ? 'firedrill knows no specific fix for the cause of this outage' : 'Find the cause'
  return `${start}. The report has every service's log on a timeline.`
}

/** If the diagnosis of a crash suggests a specific fix, that fix replaces the generic remedy of these rules. */
const crashRules = ['app-recovery', 'rpo', 'effect', 'earlier-data-survives', 'no-partial-writes']

function fixFor(journal: Journal, { id, defects }: RuleResult): string | undefined {
  if (['pages-survive', 'sessions', 'effect'].includes(id) && journal.state?.fixes.length) return undefined
  // If the RPO result lists defects, the writes are missing only because their jobs were lost, which has its own fix.
  if (id === 'rpo' && defects !== undefined) return undefined
  if (crashRules.includes(id) && diagnosedFixes(journal, 'outage', 'loss', 'corruption', 'jobs').length > 0)
    return undefined
  if (id === 'rto' && journal.rto.ongoingOutageMs !== null && journal.state?.fixes.length) return undefined
  if (id === 'rto') return fixForOutage(journal)
  if (id === 'rpo') return fixForLoss(journal)
  if (id === 'earlier-data-survives' && settingsBehindLoss(journal).length > 0) return undefined
  if (id === 'app-recovery' && storeLosses(journal).some(({ lostCount }) => lostCount)) return fixForLoss(journal)
  if (hasAdvice(journal, id)) return undefined
  const emptied = journal.faults.flatMap(({ emptiedTables = [] }) => emptiedTables)
  if (id === 'effect' && emptied.length > 0)
    return `The failover emptied ${emptied.join(', ')}. Keep jobs and their effects in durable tables.`
  const rules = [...coreRules, ...registeredStacks().flatMap((stack) => stack.rules ?? [])]
  // A part of a rule that has its own limit has the ID `RULE SUBJECT`, so match on the prefix too.
  return rules.find((rule) => id === rule.id || id.startsWith(`${rule.id} `))?.remedy
}

/** The advice for the team of a blind game day. It is given even if the drill passes. */
function fixesForTeam({ exercise }: Journal): readonly Fix[] {
  const kinds = exercise?.timeline.map(({ kind }) => kind) ?? []
  if (!kinds.includes('impact')) return []
  if (!kinds.includes('notice')) return [{ text: 'Nobody reported the outage. Alert on failed and slow requests.' }]
  const wasRepairedByHand = kinds.includes('repair') && kinds.indexOf('repair') < kinds.lastIndexOf('restored')
  return wasRepairedByHand
    ? [{ text: 'Service returned only after a repair by hand. Automate it with a health check, or add a replica.' }]
    : []
}

/** The objectives that, like the safety rules, concern data and not time. */
const dataObjectives = ['rpo', 'effect']

/**
 * Lists the fixes for lost or damaged data, then those for client libraries, and then one for the other objectives. An
 * objective with the status `unknown` gets no fix here, because its reason already says what to do.
 */
export function fixesOf(journal: Journal, drill: readonly Journal[] = [journal]): readonly Fix[] {
  const problems = rootProblemsOf(journal)
  const failed = problems.filter(({ status }) => status === 'fail')
  const safety = failed.find(({ kind }) => kind === 'safety')
  const data = failed.filter(({ id }) => dataObjectives.includes(id) && !(safety && id === 'rpo'))
  const objective = failed.find(({ kind, id }) => kind === 'objective' && !dataObjectives.includes(id))
  const main = [safety ?? [], data, objective ?? []].flat()
  // Suggest no fix for a validity rule after an interruption, because the interruption is then the cause.
  const doubt = problems.find(({ kind }) => kind === 'validity' && journal.interruption === null)
  // Lost data needs a fix even if the drill could not tell whether an objective allows it.
  const hasLoss = storeLosses(journal).some(({ lostCount, windowRange }) => lostCount || windowRange?.highMs === null)
  const loss = ['earlier-data-survives', 'rpo'].flatMap((name) => problems.filter(({ id }) => hasLoss && id === name))
  const other = failed[0] ?? loss[0] ?? doubt
  const chosen = main.length > 0 || other === undefined ? main : [other]
  const isAboutData = ({ kind, id }: RuleResult): boolean => kind === 'safety' || dataObjectives.includes(id)
  const generalFixes = (rules: readonly RuleResult[]): readonly Fix[] =>
    rules.flatMap((problem) => fixFor(journal, problem) ?? []).map((text) => ({ text }))
  const clientFixes = (isWanted: (symptom: Symptom) => boolean): readonly Fix[] =>
    fixesForClients(journal.advice?.filter(({ symptom }) => isWanted(symptom)) ?? [], drill)
  const settings = chosen.some(isAboutData) ? settingsBehindLoss(journal) : []
  const diagnosed = (...topics: DiagnosisTopic[]): readonly Fix[] =>
    failed.length === 0 ? [] : diagnosedFixes(journal, ...topics).map((text) => ({ text }))
  const forData = [
    ...(problems.length > 0 ? (journal.state?.fixes ?? []) : []),
    ...diagnosed('loss', 'corruption', 'jobs'),
    ...settings.map((setting) => ({ text: `Check the setting ${setting}.` })),
    ...(problems.length > 0 ? fixesForDamage(journal, drill) : []),
    ...generalFixes(chosen.filter(isAboutData)),
    ...clientFixes((symptom) => symptom === 'duplicates'),
  ]
  const others = [
    ...diagnosed('outage'),
    ...clientFixes((symptom) => symptom !== 'duplicates' && !isDamage(symptom)),
    ...generalFixes(chosen.filter((problem) => !isAboutData(problem))),
    ...fixesForTeam(journal),
  ]
  return distinctFixes([...sentencesFirst(forData), ...sentencesFirst(others)])
}

/** Puts the plain sentences first, because they are easily overlooked below a snippet and its notes. */
function sentencesFirst(fixes: readonly Fix[]): readonly Fix[] {
  return [...fixes.filter(({ instructions }) => !instructions), ...fixes.filter(({ instructions }) => instructions)]
}

/** Each fix once, with the names of the cases that need it. */
export function fixesOfCases(drill: readonly Journal[]): readonly { readonly fix: Fix; readonly cases: string }[] {
  const fixes = drill.flatMap((journal) => fixesOf(journal, drill).map((fix) => ({ fix, name: journal.case })))
  const forDamage = new Set(drill.flatMap((journal) => fixesForDamage(journal, drill)).map(({ text }) => text))
  fixes.sort((left, right) => Number(forDamage.has(right.fix.text)) - Number(forDamage.has(left.fix.text)))
  return [...Map.groupBy(fixes, ({ fix }) => JSON.stringify(fix)).values()].map((same) => ({
    fix: same[0]!.fix,
    cases: [...new Set(same.flatMap(({ name }) => name ?? []))].join(', '),
  }))
}

export function fixFacts(whole: Journal): readonly Fact[] {
  return fixesOfCases(caseJournals(whole)).map(({ fix, cases }) => ({ ...fix, label: `fix ${cases}`.trim() }))
}
