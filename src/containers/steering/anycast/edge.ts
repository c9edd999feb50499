// The edge router of a client area. It runs in the load client's network namespace, and installs the best route there.
import { readFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { anycastAddress } from '#schema/steering/agent.ts'
import { createAgent, supervise } from '../agent.ts'
import { startBird } from './bird.ts'
import { tunnelPrefix } from './peering.ts'
import { RouteTracker } from './route-tracker.ts'

const agent = await createAgent('edge')
const bird = startBird(agent.config, 'healthy')
const tracker = new RouteTracker(bird.peers, (table) => readFileSync(`/proc/net/${table}`, 'utf8'))
/**
 * Clients close idle connections after 10 s. A connection that is still open after this time has survived the route
 * move.
 */
const idleLimitMs = 11_000
let movedMs = 0

function onNetworkChange(): void {
  const move = tracker.update()
  if (move) movedMs = performance.now()
  if (move) agent.record('route-moved', `${anycastAddress} is routed to ${move.to ?? 'no region'}`, move)
  // When the client stops, Docker removes its interfaces. It restarts in a new namespace, which the edge cannot enter.
  if (Object.keys(networkInterfaces()).some((name) => name !== 'lo' && !name.startsWith(tunnelPrefix))) return
  process.stderr.write(`The edge lost its network because ${bird.self.host} stopped. Run "firedrill fault heal".\n`)
  process.exit(1)
}
supervise('ip monitor', ['ip', '-Version'], ['ip', '-4', 'monitor', 'route', 'address']).on('data', onNetworkChange)
onNetworkChange()

await agent.serve(async () => {
  const problems = [...(await bird.problems())]
  const { nextHop } = tracker
  if (nextHop && performance.now() - movedMs < idleLimitMs && tracker.countStillOpen() > 0)
    problems.push('the client still holds connections that the last route move broke')
  const split = nextHop ? { [nextHop.site]: 1 } : {}
  const detail = nextHop ? `${anycastAddress} via AS ${nextHop.asNumber}` : `no route to ${anycastAddress}`
  const routes = agent.config.origins.dataSets.map(({ name }) => [name, { writes: split, reads: split, detail }])
  return { problems: nextHop ? problems : [...problems, detail], routes: Object.fromEntries(routes) }
})
