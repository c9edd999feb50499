// Generates the runbook of a resilience map. It is validated like a built-in one, and takes the same settings.
import { watchedServicesOf } from '#harness/registry.ts'
import type { MapCase, MapPlan } from '#schema/map.ts'
import { mapCaseOf, type Runbook, type Step } from '#schema/runbook.ts'
import type { Topology } from '#schema/topology.ts'
import { estimateMap } from './map-cases.ts'
import { stepsOfMapCase, whyImpossible } from './map-steps.ts'
import { RunbookInvalid } from './problems.ts'
import { loadBuiltInContent, type LoadedRunbook } from './validate.ts'

export const mapRunbookName = 'map'
/** Per second. Enough to judge a request within 3 s, and too little to saturate a few workers under the fault `slow`. */
const rate = { perRequest: 4, min: 10 }
/** Only an upper bound. */
const hold = { hold: '2m' }

export interface MapSettings {
  /** Before `set` is applied. */
  readonly topology: Topology
  readonly set: readonly string[]
}

function load(content: object, totalRate: number, settings: MapSettings): Promise<LoadedRunbook> {
  const common = {
    title: 'Resilience map',
    objectives: { 'service-recovery': '30s' },
    load: { rate: `${totalRate}/s`, 'probe-writes': false },
  }
  const options = { ...settings, canApprove: false, exemption: 'a map judges each request instead' }
  return loadBuiltInContent(mapRunbookName, { ...common, ...content }, options)
}

/**
 * Stands in for the map until its cases are known, so that invalid settings are refused before a world starts. It never runs.
 * @throws RunbookInvalid
 */
export async function loadProvisionalMap(settings: MapSettings): Promise<Runbook> {
  const { service } = watchedServicesOf(settings.topology).find(({ site, isDormant }) => site !== null && !isDormant)!
  const method = [{ fault: { id: 'any', kind: 'container-pause', target: service } }, hold]
  return (await load({ method }, rate.min, settings)).runbook
}

/** @param topology that of the world. @throws RunbookInvalid if none of the selected cases is possible */
export async function loadMapRunbook(
  map: MapPlan,
  selected: readonly MapCase[],
  topology: Topology,
  settings: MapSettings,
): Promise<LoadedRunbook> {
  const { discovery } = map
  const obstacles = new Map(selected.map((own) => [own.name, whyImpossible(topology, discovery, own) ?? undefined]))
  const possible = selected
    .filter(({ name }) => obstacles.get(name) === undefined)
    .map((own) => ({ name: own.name, method: stepsOfMapCase(topology, discovery, own, hold) }))
  if (possible.length === 0)
    throw new RunbookInvalid([...obstacles].map(([name, reason]) => `the case ${name} cannot run: ${reason}.`))

  const totalRate = map.saved?.rate ?? Math.max(rate.min, rate.perRequest * discovery.requests.length)
  const { runbook, ...loaded } = await load({ cases: possible }, totalRate, settings)
  const cases = map.cases.map(({ name }) => {
    const omitted = { name, firstStep: 0, stepCount: 0, isSelected: obstacles.has(name), skipped: obstacles.get(name) }
    return runbook.cases!.find((own) => own.name === name) ?? omitted
  })
  const method = runbook.method.map((step): Step => (step.hold === undefined ? step : { ...step, until: 'measured' }))
  return { ...loaded, runbook: { ...runbook, map, cases, method } }
}

/** Null unless these are cases of a map. */
export function describeMapCases(cases: readonly Runbook[]): string | null {
  const [first] = cases
  if (first?.map === undefined) return null
  const own = cases.flatMap((runbook) => mapCaseOf(runbook) ?? [])
  return estimateMap(own, first.load.rate / first.map.discovery.requests.length)
}
