// One Prometheus endpoint for a whole world: the metrics of every service, scraped through the gateway, and of the harness.
import { setTimeout as sleep } from 'node:timers/promises'
import { Registry } from 'prom-client'
import { z } from 'zod'
import { serviceInstances } from '#protocol/layout.ts'
import type { Site } from '#protocol/sites.ts'
import { registerGauges } from '#runtime/metrics.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readLiveDrill } from '#drill/live-drill.ts'
import { dataSetViews } from '#world/view/by-data-set.ts'
import { getFromSite } from '#world/view/site-http.ts'
import { readDormantTargets, includesTarget } from '#world/view/sizes.ts'
import { createDrillMetrics, readPastDrills } from './drills.ts'
import { mergeExpositions, type ExpositionSource } from './exposition.ts'

const timeoutMs = 2500
/** This plus `timeoutMs` must stay below the 5 s scrape interval in docs/reference/metrics.md. */
const dormantWithinMs = 2000

/** A service that exports metrics. `site` is null for the WAN, which serves all data sets. */
interface ScrapedService {
  readonly service: string
  readonly site: Site | null
  readonly dataSet: string
}

interface ScrapeTarget extends ScrapedService {
  readonly view: RunningWorld
}

/** Excludes dormant services. If the WAN cannot list them in time, all services are scraped. */
async function scrapeTargets(world: RunningWorld): Promise<readonly ScrapeTarget[]> {
  const dormant = await Promise.race([
    readDormantTargets(world).catch(() => []),
    sleep(dormantWithinMs, [], { ref: false }),
  ])
  const wan = { service: 'wan', site: null, dataSet: '', view: world }
  const services = ['controller', 'postgres', 'gate', 'client']
  return [
    wan,
    ...dataSetViews(world).flatMap((view) =>
      serviceInstances(view.topology, services)
        .filter((each) => !includesTarget(dormant, each))
        .map((each) => ({ ...each, dataSet: view.dataSet.name, view })),
    ),
  ]
}

/** Never rejects. A service that does not respond in time is omitted, and its `firedrill_scrape_up` is 0. */
export async function renderWorldMetrics(world: RunningWorld, drillsFolder: string): Promise<string> {
  const targets = await scrapeTargets(world)
  const [responses, drills, live] = await Promise.all([
    Promise.all(targets.map(async (each) => ({ ...each, text: await scrape(each).catch(() => null) }))),
    readPastDrills(drillsFolder),
    readLiveDrill(world.name),
  ])
  const services = responses.flatMap(({ text, ...each }): readonly ExpositionSource[] =>
    text === null ? [] : [{ labels: labelsOf(each), text }],
  )
  const own = [createDrillMetrics(drills, live), createScrapeMetrics(responses)]
  const harness = await Promise.all(own.map(async (registry) => ({ labels: {}, text: await registry.metrics() })))
  return mergeExpositions([...harness, ...services])
}

function labelsOf({ service, site, dataSet }: ScrapedService): { service: string; site: string; data_set: string } {
  return { service, site: site ?? '', data_set: dataSet }
}

export function createScrapeMetrics(
  responses: readonly (ScrapedService & { readonly text: string | null })[],
): Registry {
  const registry = new Registry()
  registerGauges(registry, {
    name: 'firedrill_scrape_up',
    help: '1 if the service responded to the scrape. Dormant services are not scraped.',
    labels: ['service', 'site', 'data_set'],
    values: () => responses.map((each) => [labelsOf(each), Number(each.text !== null)]),
  })
  return registry
}

async function scrape({ view, service, site }: ScrapeTarget): Promise<string> {
  const call = { method: 'GET', path: '/metrics', reply: z.string(), timeoutMs } as const
  if (site === null) return view.gateway.wan(call)
  const host = `${service}.${site}`
  if (service !== 'gate') return view.gateway.control(host, call)
  const { status, body } = await getFromSite(view, host, 'app', call.path, timeoutMs)
  if (status !== 200) throw new Error(`${host} returned ${status}`)
  return body
}
