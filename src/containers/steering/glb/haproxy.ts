// Runs HAProxy, reads its check results, and changes its routes through the runtime API
// (https://docs.haproxy.org/3.0/management.html#9.3).
import { lookup } from 'node:dns/promises'
import { EventEmitter } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { type Region, regionName } from '#schema/topology/sites.ts'
import type { SteeringConfig } from '#util/config.ts'
import { onLines } from '#util/lines.ts'
import { pause } from '#util/wait.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import { supervise } from '../agent.ts'
import { checkUrl } from '../health.ts'
import { type Backend, haproxyConfig, socketPath, weightOf } from './config.ts'

const configPath = '/tmp/haproxy.cfg'
const checkLine = /^Health check for server (\S+)\/(\S+) (\w+), reason: ([^,]+)(?:, code: (\d+))?.*status: (\d+)\/(\d+)/

async function retry<Result>(delayMs: number, attempt: () => Promise<Result>): Promise<Result> {
  for (; ; await pause(delayMs)) {
    const result = await attempt().catch(() => null)
    if (result !== null) return result
  }
}

/** Emits `check` with each result for a region in `checked`, and `outlier` after `eject-after` failed requests. */
export class Haproxy extends EventEmitter<{ check: [Region, failure: string | null]; outlier: [Region] }> {
  /** Resolves when HAProxy has executed every command so far. */
  settled: Promise<unknown> = Promise.resolve()
  readonly #repeats = new Map<Region, Repetition>()

  constructor(config: SteeringConfig, backends: readonly Backend[], checked: readonly Region[]) {
    super()
    writeFileSync(configPath, haproxyConfig(config, backends, checked))
    const log = supervise('HAProxy', ['haproxy', '-c', '-f', configPath], ['haproxy', '-db', '-f', configPath])
    onLines(log, (line) => this.#read(config, line))
    const servers = backends.flatMap(({ name, regions }) => regions.map((region) => `${name}/${region}`))
    // Until a server has been up once, HAProxy ignores `fall`.
    this.#send(servers.map((server) => `set server ${server} health up`))
    servers.push(...checked.map((region) => `check.${region}/${region}`))
    // HAProxy's own resolver does not read /etc/hosts.
    for (const [region, host] of Object.entries(config.origins.hosts))
      void retry(1000, () => lookup(host, 4)).then(({ address }) =>
        this.#send(
          servers
            .filter((server) => server.endsWith(`/${region}`))
            .map((server) => `set server ${server} addr ${address}`),
        ),
      )
  }

  apply({ name, port, regions, route }: Backend): void {
    // Set the highest weight first. Requests arrive between commands, so the weights must never all be 0, even briefly.
    const heaviestFirst = regions.toSorted((left, right) => weightOf(route, right) - weightOf(route, left))
    this.#send([
      'experimental-mode on', // for `set var`
      `set var proc.writes${port} str(${route.writeRegion})`,
      ...heaviestFirst.map((region) => `set server ${name}/${region} weight ${weightOf(route, region)}`),
    ])
  }

  /** Keeps the commands in order, and waits for the socket while HAProxy starts. */
  #send(commands: readonly string[]): void {
    this.settled = this.settled.then(() => retry(20, () => text(connect(socketPath).end(`${commands.join(';')}\n`))))
  }

  #read({ origins, settings }: SteeringConfig, line: string): void {
    const [, backend, server, result, reason, code, count, limit] = checkLine.exec(line) ?? []
    if (backend === undefined) return
    const region = regionName.parse(server)
    if (reason === 'Health analyze') this.emit('outlier', region)
    if (!backend.startsWith('check.')) return
    const failure =
      result === 'failed' ? `GET ${checkUrl(origins, region).href}: ${code ? `status ${code}` : reason}` : null
    const report = (): boolean => this.emit('check', region, failure)
    report()
    this.#repeats.get(region)?.stop()
    // Once a server is fully up or down, HAProxy logs a check only if its result changes, so repeat the last result.
    if (count === '0' || count === limit)
      this.#repeats.set(region, repeat({ everyMs: settings['health-check'].interval }, report))
  }
}
