// The whole world as one page for Prometheus: every service that tells metrics, asked through the gateway, and the harness.
import { setTimeout as sleep } from 'node:timers/promises'
import { Registry } from 'prom-client'
import { z } from 'zod'
import { servicesCalled } from '#protocol/layout.ts'
import type { Site } from '#protocol/sites.ts'
import { gauges } from '#runtime/metrics.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { readLiveDrill } from '#drill/live-drill.ts'
import { byDataSet } from '#world/view/by-data-set.ts'
import { getFromSite } from '#world/view/site-http.ts'
import { dormantOf, isAmong } from '#world/view/sizes.ts'
import { createDrillMetrics, readPastDrills } from './drills.ts'
import { mergeExpositions, type Source } from './exposition.ts'

const timeoutMs = 2500
/** Together with `timeoutMs` below the 5 s at which docs/reference/metrics.md has Prometheus scrape. */
const dormantWithinMs = 2000

/** A service with metrics of its own, and where it is. `site` is null for the WAN, which serves all data sets. */
interface Scraped {
  readonly service: string
  readonly site: Site | null
  readonly dataSet: string
}

interface Asked extends Scraped {
  readonly view: RunningWorld
}

/** What is dormant is left out. If the WAN does not say what that is, all are asked. */
async function scrapedIn(world: RunningWorld): Promise<readonly Asked[]> {
  const dormant = await Promise.race([dormantOf(world).catch(() => []), sleep(dormantWithinMs, [], { ref: false })])
  const wan = { service: 'wan', site: null, dataSet: '', view: world }
  const services = ['controller', 'postgres', 'gate', 'client']
  return [
    wan,
    ...byDataSet(world).flatMap((view) =>
      servicesCalled(view.topology, services)
        .filter((each) => !isAmong(dormant, each))
        .map((each) => ({ ...each, dataSet: view.dataSet.name, view })),
    ),
  ]
}

/** Never rejects: who does not answer in time is only missing, and `firedrill_scrape_up` says so. */
export async function renderWorldMetrics(world: RunningWorld, drillsFolder: string): Promise<string> {
  const asked = await scrapedIn(world)
  const [answers, drills, live] = await Promise.all([
    Promise.all(asked.map(async (each) => ({ ...each, text: await scrape(each).catch(() => null) }))),
    readPastDrills(drillsFolder),
    readLiveDrill(world.name),
  ])
  const services = answers.flatMap(({ text, ...each }): readonly Source[] =>
    text === null ? [] : [{ labels: labelsOf(each), text }],
  )
  const own = [createDrillMetrics(drills, live), createScrapeMetrics(answers)]
  const harness = await Promise.all(own.map(async (registry) => ({ labels: {}, text: await registry.metrics() })))
  return mergeExpositions([...harness, ...services])
}

function labelsOf({ service, site, dataSet }: Scraped): { service: string; site: string; data_set: string } {
  return { service, site: site ?? '', data_set: dataSet }
}

export function createScrapeMetrics(answers: readonly (Scraped & { readonly text: string | null })[]): Registry {
  const registry = new Registry()
  gauges(registry, {
    name: 'firedrill_scrape_up',
    help: '1 if the service answered when it was asked for its metrics. A dormant one is not asked.',
    labels: ['service', 'site', 'data_set'],
    values: () => answers.map((each) => [labelsOf(each), Number(each.text !== null)]),
  })
  return registry
}

async function scrape({ view, service, site }: Asked): Promise<string> {
  const call = { method: 'GET', path: '/metrics', reply: z.string(), timeoutMs } as const
  if (site === null) return view.gateway.wan(call)
  const host = `${service}.${site}`
  if (service !== 'gate') return view.gateway.control(host, call)
  const { status, body } = await getFromSite(view, host, 'app', call.path, timeoutMs)
  if (status !== 200) throw new Error(`${host} answered ${status}`)
  return body
}
