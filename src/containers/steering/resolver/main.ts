// Entry point of a client area's resolver agent. It runs one unbound for each caching behavior that the area needs.
import { lookup } from 'node:dns/promises'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { ports } from '#schema/topology/sites.ts'
import { dnsNamesOf, dnsZone } from '#schema/steering/dns.ts'
import { messageOf } from '#util/errors.ts'
import { retryUntilSuccess, withTimeout } from '#util/wait.ts'
import { loadAddressBook } from '../addresses.ts'
import { createAgent, supervise } from '../agent.ts'
import { populationsOf, query, resolverPort } from './query.ts'

const agent = await createAgent('resolver')
const { topology, settings, origins } = agent.config
const onceStarted = <Result>(step: () => Promise<Result>) => retryUntilSuccess(step, 120_000)
const servers = await Promise.all(topology.regions.map((region) => onceStarted(() => lookup(`dns.${region}`, 4))))
const book = await loadAddressBook(agent.config)
const instances = new Set([ports.dns, ...populationsOf(agent.config).map(([population]) => resolverPort(population))])

const configuration = (port: number): string => `include: "${import.meta.dirname}/unbound.conf"
server:
  port: ${port}
  local-zone: "${dnsZone}." transparent
  cache-min-ttl: ${port === resolverPort('min-ttl') ? settings['min-ttl'] / 1000 : 0}
  cache-max-negative-ttl: ${settings['negative-ttl'] / 1000}
  serve-expired: ${port === resolverPort('serve-stale') ? 'yes' : 'no'}
remote-control:
  control-interface: /tmp/unbound-${port}.sock
stub-zone:
  name: "${dnsZone}."
${servers.map(({ address }) => `  stub-addr: ${address}\n`).join('')}`

/**
 * Marks the zone's cache entries as expired; they can still be served stale. It speaks the protocol of unbound-control
 * directly, to avoid starting a process.
 */
async function expireCaches(): Promise<void> {
  for (const port of instances) {
    const reply = await text(connect(`/tmp/unbound-${port}.sock`).end(`UBCT1 flush_zone ${dnsZone}\n`))
    if (!reply.startsWith('ok')) throw new Error(`unbound on port ${port} did not expire its cache: ${reply}`)
  }
}

async function currentAnswer(name: string) {
  const answer = await withTimeout(query(`127.0.0.1:${ports.dns}`, name), 700, 'no answer').catch(messageOf)
  if (typeof answer === 'string') return { split: {}, detail: answer }
  const regions = answer.addresses.flatMap((address) => book.regionOf(address) ?? [])
  const split = Object.fromEntries(regions.map((region) => [region, 1 / regions.length]))
  return { split, detail: `A ${answer.addresses.join(' ')}, TTL ${answer.ttlMs / 1000}` }
}

async function routeOf({ name }: { readonly name: string }) {
  const names = dnsNamesOf(name)
  const readName = origins.healthUrl === null ? names.reads : names.writes
  const [writes, reads] = await Promise.all([currentAnswer(names.writes), currentAnswer(readName)])
  return [name, { writes: writes.split, reads: reads.split, detail: writes.detail }] as const
}

for (const port of instances) {
  const file = `/tmp/unbound-${port}.conf`
  writeFileSync(file, configuration(port))
  supervise('unbound', ['unbound-checkconf', file], ['unbound', '-d', '-p', '-c', file])
}
await onceStarted(expireCaches)
agent.control.post('/expire', () => expireCaches())
await agent.serve(async () => ({ routes: Object.fromEntries(await Promise.all(origins.dataSets.map(routeOf))) }))
