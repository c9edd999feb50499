// States what a PASS has proved, and the nearest things that it has not.
import { featureReports } from '#extensions/registry.ts'
import { dataSetJournals, isMainFault, type Journal } from '#schema/journal/journal.ts'
import { hasStatus } from '#schema/journal/rules.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { failbackImpossible, failbackSkipped } from '#schema/runbook/runbook-steps.ts'
import { formatBytes, formatCount, formatMs, wasOrWere } from '#schema/values.ts'
import { sum } from '#util/distribution.ts'
import { caseJournals } from './cases.ts'
import type { Fact } from './content.ts'
import { nameSome } from './scope.ts'

type Describe = (journals: readonly Journal[]) => string | undefined

const describeRequests: Describe = (journals) => {
  const [first = [], ...others] = journals
    .filter(({ isAtRest, incidents }) => !isAtRest && incidents.length > 0)
    .map(({ servedRequests = [] }) => servedRequests)
  const names = first.filter((name) => others.every((other) => other.includes(name)))
  if (names.length === 0) return undefined
  return `The request${names.length === 1 ? '' : 's'} ${nameSome(names.map((name) => `"${name}"`))} ${wasOrWere(names.length)} served at the end.`
}

/** The acknowledged writes that the final read found in the first store. */
function countFoundWrites({ ackedWrites, rpo, stack }: Journal): number {
  const lostCount = rpo[stack.stores[0]?.name ?? '']?.lostCount ?? null
  return lostCount === null ? 0 : ackedWrites - lostCount
}

const describeWrites: Describe = (journals) => {
  const found = sum(journals.map(countFoundWrites))
  if (found === 0) return undefined
  const updateCount = sum(journals.map((journal) => journal.updateCount ?? 0))
  const updates = updateCount === 0 ? '' : `, and so ${wasOrWere(updateCount)} ${formatCount(updateCount, 'update')}`
  return `${formatCount(found, 'acknowledged write')} ${wasOrWere(found)} found afterwards${updates}.`
}

/** The journals that compared manifests. That of a drill with a case at rest describes its case under load. */
function findCompared(journals: readonly Journal[]): readonly Journal[] {
  return journals
    .flatMap((journal) => [journal, ...(journal.cases ?? []).flatMap((result) => result.journal ?? [])])
    .filter(({ isAtRest, state }) => isAtRest === true || state?.hasComparedStop === true)
}

const describeData: Describe = (journals) => {
  const rows = findCompared(journals).flatMap(({ state }) => state?.rows ?? [])
  const names = rows.filter(({ state }) => state === 'verified').map(({ location }) => location)
  return names.length === 0 ? undefined : `The data of ${nameSome(names)} was compared without load.`
}

const describePages: Describe = (journals) => {
  const count = Math.max(0, ...journals.map(({ state }) => state?.comparedPages ?? 0))
  return count === 0 ? undefined : `${formatCount(count, 'page')} ${wasOrWere(count)} compared before and after.`
}

const describeObservation: Describe = (journals) => {
  const timesMs = journals.flatMap(({ faults, loadNs, isAtRest }) => {
    const last = faults.findLast(isMainFault)
    return isAtRest || last === undefined || loadNs === null ? [] : sinceMs(BigInt(last.firstNs), loadNs.to)
  })
  const shortestMs = Math.min(...timesMs)
  if (timesMs.length === 0 || shortestMs <= 0) return undefined
  return `The load ran for ${timesMs.length > 1 ? 'at least ' : ''}${formatMs(shortestMs)} after the last fault began.`
}

/** Whether an app has lost writes, and its workload reads no ID that would show a reuse. */
function mayHaveReusedIds(journal: Journal): boolean {
  const hasLostWrites = Object.values(journal.rpo).some(({ lostCount }) => lostCount)
  return hasLostWrites && Boolean(journal.stack.writeHosts) && hasStatus(journal, 'one-id-per-write', 'not-applicable')
}

function listLimits(journals: readonly Journal[]): readonly string[] {
  const sentences = featureReports().flatMap((report) => journals.flatMap((own) => report.limitsOfPass?.(own) ?? []))
  if (journals.some(({ topology }) => topology.lacksAccount))
    return [...sentences, 'The pages, the RTO and the RPO were not tested, because no account is stated.']
  if (journals.every(({ isAtRest }) => isAtRest)) return sentences
  for (const reason of [failbackSkipped, failbackImpossible])
    if (journals.some(({ steps }) => steps.some(({ skipped }) => skipped === reason)))
      sentences.push(`The failback was not tested, because ${reason}.`)
  if (journals.some(({ state }) => state !== undefined) && findCompared(journals).length === 0)
    sentences.push('Rows other than those of the load were not compared.')
  const hasWrites = journals.some(({ ackedWrites }) => ackedWrites > 0)
  if (hasWrites && journals.every(({ stack, updateCount }) => stack.writeHosts && !updateCount))
    sentences.push('Updates were not tested, so a stale cache would go unnoticed.')
  if (journals.some(mayHaveReusedIds)) sentences.push('Whether new writes reuse the IDs of lost ones was not tested.')
  if (journals.some(({ stack }) => stack.effect !== undefined))
    sentences.push('Jobs without the effect, such as scheduled ones, were not counted.')
  const bytes = Math.max(...journals.map(({ largestStoreBytes }) => largestStoreBytes))
  if (bytes > 0) sentences.push(`The largest store had ${formatBytes(bytes)} on disk.`)
  return sentences
}

/**
 * Empty for any other verdict than a PASS.
 * @param drills one drill, or those of a suite
 */
export function proofFacts(...drills: readonly Journal[]): readonly Fact[] {
  const journals = drills.flatMap(caseJournals).flatMap(dataSetJournals)
  if (journals.length === 0 || drills.some(({ verdict }) => verdict !== 'pass')) return []
  const lines = [describeRequests, describeWrites, describeData, describePages, describeObservation].flatMap(
    (describe) => describe(journals) ?? [],
  )
  const facts = lines.map((text, index): Fact => ({ label: index === 0 ? 'Proved' : '', text }))
  const limits = [...new Set(listLimits(journals))]
  return limits.length === 0 ? facts : [...facts, { label: 'Limits', text: limits.join(' ') }]
}
