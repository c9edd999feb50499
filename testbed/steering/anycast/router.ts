// The anycast router of a region. It announces the service address while HAProxy can serve requests on it.
import { regionName } from '#protocol/sites.ts'
import { createAgent } from '../agent.ts'
import { LoadBalancer } from '../glb/balancer.ts'
import { serviceLevel } from './bird-config.ts'
import { startBird } from './bird.ts'

const agent = await createAgent('router')
const region = regionName.parse(agent.config.site)
const pinned = agent.config.settings.mode === 'anycast' ? region : undefined
const bird = startBird(agent.config, 'down')
const balancer = new LoadBalancer(agent, pinned)
/** Undefined until the region has been up once. */
let wasUp: boolean | undefined

// The balancer also emits this when the overrides change.
balancer.on('change', () => {
  const levels = agent.config.origins.dataSets.map(({ name, regions }) =>
    regions.filter((each) => !pinned || each === pinned).map((each) => balancer.health.level(each, name)),
  )
  const level = serviceLevel(levels)
  bird.announce({ level, isDrained: agent.traffic.drained.includes(region) })
  const isUp = level !== 'down'
  if (pinned && wasUp === !isUp) {
    const state = isUp ? 'healthy again' : `unhealthy: ${balancer.health.unhealthy()[region]}`
    agent.record(isUp ? 'region-up' : 'region-down', `${region} is ${state}`, { region })
  }
  if (isUp || wasUp) wasUp = isUp
})

await agent.listen(async () => ({ ...(await balancer.status()), problems: await bird.problems() }))
