// Makes authoritative DNS servers return SERVFAIL, nothing, or stale records. Resolvers serve cached records until the TTL
// expires, then try other regions' servers. A server ends the fault on expiry or when it restarts.
import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import type { ReferenceTopology } from '#protocol/reference/topology.ts'
import { firstDataSet } from '#protocol/reference/data-set.ts'
import { dnsFailureModes, dnsNamesOf, dnsStatus, dnsZone } from '#protocol/dns.ts'
import { areasOf, isRegion } from '#protocol/layout.ts'
import { type Area, type Region, regionName } from '#protocol/sites.ts'
import { regionHosts } from '#protocol/reference/hosts.ts'
import { steeringModes } from '#protocol/steering.ts'
import { type Target, targetName } from '#world/running-world.ts'
import { FaultUnproven, type FaultHandler } from '#chaos/fault.ts'
import { claimOn } from '#chaos/claims.ts'
import { queryDns, runningContainerNames, type DnsReply } from '#chaos/proof/network-probes.ts'
import { faultDurationMs } from '#chaos/lease.ts'
import { combineStatuses, type FaultStatus } from '#chaos/proof/snapshot.ts'
import { servicesOf } from '#chaos/proof/targets.ts'
import { timeOnWanClock } from '#world/wan-calls.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'

const failDetail = z.object({
  servers: z.array(regionName),
  mode: z.enum(dnsFailureModes),
  expiresInMs: z.number(),
})
const timeoutMs = 3000
const ordersName = dnsNamesOf(firstDataSet).writes

/** Picks a container in the server's region to query from, so that link faults cannot interfere. */
function querySourceIn(region: Region, running: ReadonlySet<string>): Target | null {
  const service = Object.keys(regionHosts).find((each) => each !== 'dns' && running.has(`${each}.${region}`))
  return service === undefined ? null : { site: region, service }
}

function formatReply(reply: DnsReply | null): string {
  if (reply === null) return 'nothing'
  return reply.address === null ? reply.code : `${reply.code} with ${reply.address}`
}

/** Queries a random name to bypass the resolver's cache and force it to contact the authoritative servers. */
async function queryResolver(world: ReferenceWorld, running: ReadonlySet<string>): Promise<string | null> {
  const area = areasOf(world.topology).find((each) => running.has(`client.${each}`) && running.has(`resolver.${each}`))
  if (area === undefined) return null
  const name = `x${randomBytes(4).toString('hex')}.${dnsZone}`
  const reply = await queryDns(world, { site: area, service: 'client' }, `resolver.${area satisfies Area}`, name)
  return `resolver.${area} returns ${formatReply(reply)} for an uncached name`
}

async function failingOf(world: ReferenceWorld, region: Region): Promise<z.infer<typeof dnsStatus>['failing']> {
  const call = { method: 'GET', path: '/status', reply: dnsStatus, timeoutMs } as const
  return (await world.gateway.control(`dns.${region}`, call)).failing
}

const rightReply: Readonly<Record<z.infer<typeof failDetail>['mode'], (reply: DnsReply | null) => boolean>> = {
  servfail: (reply) => reply?.code === 'SERVFAIL',
  silent: (reply) => reply === null,
  stale: isAnswered,
}

function isAnswered(reply: DnsReply | null): boolean {
  return reply?.code === 'NOERROR' && reply.address !== null
}

export const dnsFail: FaultHandler<'dns-fail', ReferenceTopology> = {
  summary: 'make authoritative DNS servers return SERVFAIL, nothing, or stale records',
  endsBy: 'the DNS server',

  expected(topology, spec) {
    const behavior = {
      servfail: 'answer SERVFAIL',
      silent: 'do not answer',
      stale: 'keep returning the current records, even after a failover',
    }
    const all = servicesOf(topology, spec.target).length === topology.regions.length
    const others = all
      ? 'lookups fail once the TTL of cached records expires'
      : 'resolvers fall back to the other servers'
    return `${spec.target}: servers ${behavior[spec.mode]}${spec.mode === 'stale' ? '' : `; ${others}`}`
  },

  touches: (topology, spec) => servicesOf(topology, spec.target).map(targetName),
  requiredContainers: (topology, spec) => servicesOf(topology, spec.target).map(targetName),
  claims: (topology, target) => servicesOf(topology, target).map(claimOn('dns')),
  checkTopology: ({ steering }) =>
    steeringModes[steering].usesDns
      ? null
      : {
          expected: `expected topology.steering: dns for dns-fail: with ${steering} no client uses DNS`,
          found: `steering: ${steering}`,
        },

  detail: (topology, spec) => ({
    servers: [
      ...new Set(
        servicesOf(topology, spec.target).flatMap(({ site }) =>
          site !== null && isRegion(topology, site) ? [site] : [],
        ),
      ),
    ],
    mode: spec.mode,
    expiresInMs: faultDurationMs(spec),
  }),

  async inject(world, entry) {
    const { servers, ...body } = failDetail.parse(entry.detail)
    return timeOnWanClock(world, () =>
      Promise.all(
        servers.map((region) =>
          world.gateway.control(`dns.${region}`, {
            method: 'PUT',
            path: '/failure',
            body,
            reply: dnsStatus,
            timeoutMs,
          }),
        ),
      ),
    )
  },

  async prove(world, entry) {
    const { servers, mode } = failDetail.parse(entry.detail)
    const running = await runningContainerNames(world)
    const results = await Promise.all(
      servers.map(async (region) => {
        const host = `dns.${region}`
        const failing = await failingOf(world, region)
        if (failing !== mode)
          throw new FaultUnproven(`${host} reports failure mode ${String(failing)} instead of ${mode}`)
        const asker = querySourceIn(region, running)
        if (asker === null) return `no container is running in region ${region} to query ${host} from`
        const reply = await queryDns(world, asker, host, ordersName)
        if (!rightReply[mode](reply))
          throw new FaultUnproven(`${host} returned ${formatReply(reply)} although its failure mode is ${mode}`)
        return `${host} returns ${formatReply(reply)}`
      }),
    )
    const resolver = mode === 'stale' ? null : await queryResolver(world, running)
    return [...results, ...(resolver === null ? [] : [resolver])].join('; ')
  },

  // The failure mode is kept in memory, so a restart clears it.
  endedIn(_, entry, { events }) {
    const servers = failDetail.parse(entry.detail).servers.map((region) => `dns.${region}`)
    return combineStatuses(
      events
        .filter(({ name, action }) => servers.includes(name) && (action === 'die' || action === 'start'))
        .map(({ name, action, atNs }): FaultStatus => ({
          atNs,
          why: `container ${name} ${action === 'die' ? 'died' : 'was restarted'}`,
          expired: false,
        })),
    )
  },

  async probeEnded(world, entry) {
    const { servers, mode } = failDetail.parse(entry.detail)
    const running = await runningContainerNames(world)
    for (const region of servers.filter((each) => running.has(`dns.${each}`))) {
      const failing = await failingOf(world, region)
      if (failing !== mode) return `dns.${region} reports that it is ${failing ?? 'no longer failing'}`
    }
    return null
  },

  async renew(world, entry, expiresInMs) {
    const call = { method: 'POST', path: '/failure/renew', body: { expiresInMs }, reply: dnsStatus, timeoutMs } as const
    const { servers } = failDetail.parse(entry.detail)
    await Promise.all(servers.map((region) => world.gateway.control(`dns.${region}`, call)))
  },

  async heal(world, entry) {
    const { servers } = failDetail.parse(entry.detail)
    const running = await runningContainerNames(world)
    const left = servers.filter((region) => running.has(`dns.${region}`))
    await Promise.all(
      left.map((region) =>
        world.gateway.control(`dns.${region}`, { method: 'DELETE', path: '/failure', reply: dnsStatus, timeoutMs }),
      ),
    )
  },

  async isHealed(world, entry) {
    const { servers } = failDetail.parse(entry.detail)
    const running = await runningContainerNames(world)
    const results = await Promise.all(
      servers.map(async (region): Promise<string | null> => {
        // The server will start without the failure mode.
        if (!running.has(`dns.${region}`)) return `dns.${region} is not running`
        if ((await failingOf(world, region)) !== null) return null
        const asker = querySourceIn(region, running)
        if (asker === null) return `no container is running in region ${region} to query dns.${region} from`
        const reply = await queryDns(world, asker, `dns.${region}`, ordersName)
        return isAnswered(reply) ? `dns.${region} returns ${formatReply(reply)} again` : null
      }),
    )
    return results.includes(null) ? null : results.join('; ')
  },
}
