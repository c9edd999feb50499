// The parts of a stack that a map has not tested.
import type { Journal } from '#schema/journal/journal.ts'
import { isOfWorker } from '#schema/load/uses.ts'
import { resultOf, wasViolated } from '#schema/journal/rules.ts'
import { formatList } from '#schema/values.ts'
import { otherHosts } from '#schema/world/third-parties.ts'
import { caseJournals } from '#report/content/cases.ts'
import type { Section } from '#report/content/content.ts'
import {
  describeStub,
  missingWrite,
  nameCases,
  nameSome,
  unselectedCases,
  unusedServices,
} from '#report/content/scope.ts'

export function mapGaps(whole: Journal): readonly string[] {
  const { cases = [], stack } = whole
  const { discovery, dependencies } = whole.map!
  const journals = caseJournals(whole)
  const reached = discovery.requests.flatMap(({ entry, uses }) => [
    entry,
    ...uses.flatMap(({ caller, callee }) => [caller, callee]),
  ])
  const services = discovery.services.map(({ name }) => name).filter((name) => !reached.includes(name))
  const links = dependencies
    .filter(
      ({ need, caller, callee }) => need === 'unreached' && !services.includes(caller) && !services.includes(callee),
    )
    .map(({ caller, callee }) => `the link from ${caller} to ${callee}`)
  const gaps = [
    ...(stack.unbuiltImages ?? []),
    ...(stack.setupGaps ?? []),
    ...missingWrite([whole]),
    ...unusedServices(whole, [...services, ...links]),
  ]
  const unobserved = discovery.requests.filter(({ name }) => name !== 'write' || stack.effect === undefined)
  const workers = [...new Set(unobserved.flatMap(({ uses }) => uses.filter(isOfWorker).map(({ caller }) => caller)))]
  if (workers.length > 0)
    gaps.push(`The background work of ${formatList(workers)} was not observed. Add an \`effect\` to the workload.`)
  if (discovery.hiddenLookups !== undefined)
    gaps.push(
      `The third parties of ${formatList(discovery.hiddenLookups)} are unknown, because their DNS queries did not reach firedrill. Use Docker 26.1.3 or later.`,
    )
  const hosts = discovery.thirdParties?.map(({ callee }) => callee) ?? []
  const seen = journals.flatMap(({ thirdParties = [] }) => thirdParties)
  const late = hosts.includes(otherHosts) ? [] : seen.filter((host) => !hosts.includes(host))
  if (late.length > 0) gaps.push(`The calls to ${nameSome(late)} began too late to get a case. Run the map again.`)
  if (hosts.length > 0) gaps.push(describeStub(hosts))
  const skipped = cases.filter(({ status }) => status === 'skipped')
  for (const [reason, same] of Map.groupBy(skipped, (result) => result.reason))
    gaps.push(`firedrill skipped ${nameCases(same.map(({ name }) => name))}: ${reason}.`)
  const withIdle = journals.filter((caseJournal) => {
    const pools = resultOf(caseJournal, 'pool-recovery')
    return pools.status === 'warning' && !wasViolated(pools)
  })
  if (withIdle.length > 0)
    gaps.push(
      `No request used some idle connections after ${nameCases(withIdle.map((caseJournal) => caseJournal.case!))}. To use them, raise \`--rate\`.`,
    )
  return [...gaps, ...unselectedCases(cases)]
}

export const gapsSection = (whole: Journal): Section => ({
  id: 'not-tested',
  title: 'Not tested',
  items: mapGaps(whole),
})
