// The anycast router of a region. It announces the service address while HAProxy can serve requests on it.
import { type Region, regionName } from '#schema/topology/sites.ts'
import { monotonicMs } from '#util/clock.ts'
import { createAgent } from '../agent.ts'
import { LoadBalancer } from '../glb/balancer.ts'
import { serviceLevel } from './bird-config.ts'
import { startBird } from './bird.ts'

/**
 * When this region stops being healthy, as during a switchover, its route stays announced for this long while HAProxy
 * forwards the requests to other regions. Moving the route would break the clients' connections.
 */
const coverMs = 3000

const agent = await createAgent('router')
const { site, settings, origins } = agent.config
const [region, isPlain] = [regionName.parse(site), settings.mode === 'anycast']
const pinned = isPlain && origins.healthUrl !== null ? region : undefined
const bird = startBird(agent.config, 'down')
// The balancer also emits `change` when the overrides change.
const balancer = new LoadBalancer(agent, pinned).on('change', update)
/** Undefined until the region has been up once. */
let wasUp: boolean | undefined
let coveredUntilMs = 0

function update(): void {
  const levelsIn = (only?: Region) =>
    origins.dataSets.map(({ name, regions }) =>
      regions.filter((served) => !only || served === only).map((served) => balancer.health.level(served, name)),
    )
  const [own, nowMs] = [serviceLevel(levelsIn(region)), monotonicMs()]
  coveredUntilMs = own === 'healthy' ? Infinity : Math.min(coveredUntilMs, nowMs + coverMs)
  const isCovered = own !== 'healthy' && nowMs < coveredUntilMs
  if (isCovered) setTimeout(update, coveredUntilMs - nowMs)
  const level = isPlain && !isCovered ? own : serviceLevel(levelsIn(pinned))
  bird.announce({ level, isDrained: agent.traffic.drained.includes(region) })
  const isUp = level !== 'down'
  if (pinned && wasUp === !isUp) {
    const state = isUp ? 'healthy again' : `unhealthy: ${balancer.health.unhealthy()[region]}`
    agent.record(isUp ? 'region-up' : 'region-down', `${region} is ${state}`, { region })
  }
  if (isUp || wasUp) wasUp = isUp
}

await agent.serve(async () => ({ ...(await balancer.status()), problems: await bird.problems() }))
