// Runs BIRD and the tunnels to its peers. It uses BIRD's default paths, so that `birdc` needs no options.
import { execFile, execFileSync } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { readdirSync, renameSync, writeFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { siteKeys } from '#schema/topology/layout.ts'
import type { SteeringConfig } from '#util/config.ts'
import { retryUntilSuccess } from '#util/wait.ts'
import { supervise } from '../agent.ts'
import { type Announcement, birdConfig, sessionProblems } from './bird-config.ts'
import { peeringOf, tunnelCommands, tunnelPrefix } from './peering.ts'

const configFile = '/etc/bird/bird.conf'
const birdcTimeoutMs = 1500

const ip = (commands: readonly string[]): unknown => execFileSync('ip', ['-batch', '-'], { input: commands.join('\n') })
const birdc = async (command: string): Promise<string> =>
  (await promisify(execFile)('birdc', [command], { timeout: birdcTimeoutMs })).stdout
const retry = <Result>(request: () => Promise<Result>): Promise<Result> => retryUntilSuccess(request, Infinity)

/** Exits with code 3 if BIRD refuses the settings. @throws Error if the network cannot be configured */
export function startBird({ topology, site, origins, settings }: SteeringConfig, level: Announcement['level']) {
  const peering = peeringOf(topology, site, siteKeys(origins.hosts))
  // The network namespace outlives this container if it belongs to a pod or a client.
  const leftovers = readdirSync('/sys/class/net').filter((name) => name.startsWith(tunnelPrefix))
  ip([...leftovers.map((name) => `link delete ${name}`), `address replace ${peering.self.address}/32 dev lo`])
  // Without a route from BIRD (metric 32), packets must not follow the default route.
  ip(peering.peers.map(({ address }) => `route replace unreachable ${address} metric 1000`))
  let config = birdConfig(peering, settings, { level, isDrained: false })
  writeFileSync(configFile, config)
  supervise('BIRD', ['bird', '-p'], ['bird', '-f'])
  // BIRD starts a session when its interface appears, so a missing peer does not delay the others.
  const unresolved = new Set(peering.peers)
  for (const peer of peering.peers)
    void retry(() => lookup(peer.host, 4))
      .then(({ address }) => ip(tunnelCommands(peering.self, peer, address, topology.swarm?.mtu)))
      .then(() => unresolved.delete(peer))
  return {
    ...peering,
    /** Updates or withdraws the route as soon as BIRD's control socket is open. No session is reset. */
    announce(announcement: Announcement): void {
      const previous = config
      config = birdConfig(peering, settings, announcement)
      if (config === previous) return
      writeFileSync(`${configFile}.new`, config)
      renameSync(`${configFile}.new`, configFile)
      void retry(() => birdc('configure'))
    },
    async problems(): Promise<string[]> {
      const outputs = await Promise.all(['show protocols', 'show bfd sessions'].map(birdc)).catch(() => null)
      const sessions = outputs ? sessionProblems(peering, settings.bfd, outputs.join('')) : ['BIRD is not responding']
      return [...Array.from(unresolved, ({ host }) => `the name ${host} does not resolve`), ...sessions]
    },
  }
}
