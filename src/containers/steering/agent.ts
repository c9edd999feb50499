// The part that all steering agents share: the API in src/schema/steering/agent.ts, and the supervision of a program.
import { spawn, spawnSync } from 'node:child_process'
import { EventEmitter } from 'node:events'
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import type { Readable } from 'node:stream'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { ports } from '#schema/topology/sites.ts'
import * as api from '#schema/steering/agent.ts'
import { loadSecrets, loadSteeringConfig, type SteeringConfig } from '#util/config.ts'
import { createControlListener } from '#util/control-listener.ts'
import { addEventsRoute, EventLog } from '#util/event-log.ts'
import { createLog } from '#util/log.ts'
import { expectShape } from '#util/malformed.ts'

export type ModeStatus = Partial<Pick<api.AgentStatus, 'problems' | 'unhealthy' | 'routes'>>

const failurePath = z.object({ mode: api.failureMode })

/** Emits `change` when the overrides or the injected failures change. */
export class SteeringAgent extends EventEmitter<{ change: [] }> {
  readonly config: SteeringConfig
  readonly token: string
  readonly control: FastifyInstance
  readonly #events: EventLog
  readonly #failures = new Map<api.FailureMode, NodeJS.Timeout>()
  readonly #trafficFile: string
  #traffic: api.TrafficOverrides = { version: '0', shifts: {}, drained: [] }

  constructor(service: string, config: SteeringConfig, token: string, trafficFile = '/tmp/traffic.json') {
    super()
    this.config = config
    this.token = token
    this.control = createControlListener(token)
    this.#events = new EventLog('steering', config.site, undefined, createLog(service, config.logLevel))
    this.#trafficFile = trafficFile
    if (existsSync(trafficFile))
      this.#traffic = api.trafficOverrides.parse(JSON.parse(readFileSync(trafficFile, 'utf8')))
  }

  get traffic(): api.TrafficOverrides {
    return this.#traffic
  }

  /** Ignores overrides that are not newer than the current ones. */
  offerTraffic(traffic: api.TrafficOverrides): void {
    if (BigInt(traffic.version) <= BigInt(this.#traffic.version)) return
    writeFileSync(`${this.#trafficFile}.new`, JSON.stringify(traffic))
    renameSync(`${this.#trafficFile}.new`, this.#trafficFile)
    this.#traffic = traffic
    this.record('traffic-changed', 'the operator changed the traffic overrides', traffic)
    this.emit('change')
  }

  isFailing(mode: api.FailureMode): boolean {
    return this.#failures.has(mode)
  }

  /** Adds an event to the timeline; see src/schema/record/timeline.ts. */
  record(kind: string, reason: string, detail: Readonly<Record<string, unknown>>): void {
    this.#events.add(kind, undefined, reason, detail)
  }

  /** Starts the control API. The caller must add its steering mode's own routes to `control` before calling this. */
  async serve(modeStatus: () => ModeStatus | Promise<ModeStatus>, port: number = ports.steering): Promise<void> {
    const { control } = this
    const status = async (): Promise<api.AgentStatus> => {
      const { problems = [], unhealthy = {}, routes = {} } = await modeStatus()
      return { problems, unhealthy, routes, traffic: this.#traffic, failures: [...this.#failures.keys()] }
    }
    addEventsRoute(control, this.#events)
    control.get('/status', status)
    control.put('/traffic', ({ body }) => {
      this.offerTraffic(expectShape(api.trafficOverrides, body))
      return status()
    })
    const onFailure = ({ method, params, body }: { method: string; params: unknown; body: unknown }) => {
      const { mode } = expectShape(failurePath, params)
      const expiresInMs = method === 'DELETE' ? null : expectShape(api.failureLease, body).expiresInMs
      if (method === 'PUT' || this.isFailing(mode)) this.#setFailure(mode, expiresInMs)
      return status()
    }
    control.route({ method: ['PUT', 'DELETE'], url: '/failures/:mode', handler: onFailure })
    control.post('/failures/:mode/renew', onFailure)
    await control.listen({ host: '0.0.0.0', port })
  }

  #setFailure(mode: api.FailureMode, expiresInMs: number | null): void {
    const wasFailing = this.isFailing(mode)
    clearTimeout(this.#failures.get(mode))
    if (expiresInMs === null) this.#failures.delete(mode)
    else this.#failures.set(mode, setTimeout(() => this.#setFailure(mode, null), expiresInMs).unref())
    if (wasFailing !== this.isFailing(mode)) this.emit('change')
  }
}

/** @throws Error if the container's environment is invalid */
export async function createAgent(service: string): Promise<SteeringAgent> {
  const config = loadSteeringConfig()
  if (config === null) throw new Error('FIREDRILL_ORIGINS is not set, or the topology has no steering')
  process.on('SIGTERM', () => process.exit(0))
  return new SteeringAgent(service, config, (await loadSecrets(config)).control)
}

type Command = readonly [string, ...string[]]

/**
 * Runs a program for the life of the container: when it ends, so does the agent. If `check` rejects the configuration,
 * the agent quotes the message and exits with code 3.
 * @returns the program's standard output, which is also copied to the container's log
 */
export function supervise(name: string, check: Command, [program, ...args]: Command): Readable {
  const checked = spawnSync(check[0], check.slice(1), { encoding: 'utf8' })
  if (checked.status !== 0) {
    const message = (checked.error?.message ?? checked.stderr + checked.stdout).trim().replaceAll(/\s+/g, ' ')
    process.stderr.write(`${name} refused its configuration: "${message}". Correct the steering settings.\n`)
    process.exit(3)
  }
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  child.on('exit', (code, signal) => {
    process.stderr.write(`${name} ended with ${signal ?? `exit code ${code}`}\n`)
    process.exit(1)
  })
  child.stdout.pipe(process.stdout)
  return child.stdout
}
