// Entry point of the detached process behind a world without Docker: its load client, ledger and watchdog. When the
// command that started it ends in any way, it stops the load, heals the faults, removes the test data and exits.
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { type DriverSettings, teardownReply } from '#protocol/driver.ts'
import { localArea } from '#protocol/external.ts'
import type { LedgerEntry } from '#protocol/wan.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { messageOf } from '#runtime/errors.ts'
import { createLog } from '#runtime/log.ts'
import { repeat } from '#runtime/repeat.ts'
import { redactor } from '#runtime/secrets.ts'
import { pollFor } from '#runtime/wait.ts'
import { configuredClient } from '#testbed/client/client-setup.ts'
import { requestLimit } from '#testbed/client/drivers/request-limit.ts'
import { createClientListener } from '#testbed/client/listener.ts'
import { readCpuTimes } from '#testbed/wan/cpu-times.ts'
import { addLedgerRoutes, Ledger } from '#testbed/wan/ledger.ts'
import type { HostWorldSettings } from '#world/host-world.ts'

/** The parent's first message. Each later one is a boolean: whether to remove the test data if the parent dies. */
export interface AgentSettings extends HostWorldSettings {
  readonly driver: DriverSettings
  /** For the ledger and the log. It is removed unless a fault or data remains. */
  readonly folder: string
  /** Loads the code that heals, which would otherwise only cost memory. */
  readonly hasFaults: boolean
}
export type AgentReply = Readonly<{ port: number } | { problem: string }>

/** The command fetches the operations every few seconds. */
const maxRetained = 30_000
/** A failover may be in progress when the command dies. */
const cleanupWithinMs = 300_000
const pollMs = 1000
const log = createLog('agent', 'warn')

async function loadHealer(settings: AgentSettings, port: number) {
  await import('./stacks.ts')
  const { healEntries } = await import('#chaos/heal.ts')
  const world = (await import('#world/host-world.ts')).openHostWorld(settings, port)
  const attempted = new Set<string>()
  return async (entries: readonly LedgerEntry[]): Promise<void> => {
    const due = entries.filter(({ id }) => !attempted.has(id))
    for (const { id } of due) attempted.add(id)
    for (const problem of (await healEntries(world, due)).left) log.error(world.redact(problem))
  }
}

async function listen({ driver, secrets, topology, token }: AgentSettings, ledger: Ledger) {
  requestLimit.maxRate = topology.external!.maxRate
  const client = await configuredClient(
    { driver, secrets: [...secrets], members: [], replicas: [] },
    localArea,
    1,
    log,
    {},
  )
  const server = createClientListener(client, { site: localArea, topology, token, steer: null, maxRetained, log })
  const links = () => ({ atNs: `${monotonicNs()}`, sinceNs: '0', ended: [], layers: [], fenced: [], effective: [] })
  server.get('/links', links)
  server.get('/counters', () => ({ atNs: `${monotonicNs()}`, links: [] }))
  server.get('/snapshot', () => ({ wallMs: Date.now(), links: links(), ledger: ledger.history() }))
  server.get('/cpu-times', readCpuTimes)
  addLedgerRoutes(server, ledger)
  await server.listen({ host: '127.0.0.1', port: 0 })
  return server
}

async function serve(settings: AgentSettings): Promise<void> {
  const ledger = new Ledger(join(settings.folder, 'ledger.json'))
  const server = await listen(settings, ledger)
  const { port } = server.server.address() as AddressInfo
  const heal = settings.hasFaults ? await loadHealer(settings, port) : undefined
  const isExpired = ({ expiresNs }: LedgerEntry): boolean => BigInt(expiresNs) <= monotonicNs()
  const watchdog = repeat({ everyMs: pollMs }, async () => heal?.(ledger.entries().filter(isExpired)))
  let removesData = false
  process.on('message', (message) => (removesData = message === true))
  if (process.connected) {
    process.send!({ port })
    await once(process, 'disconnect')
  }

  const call = (method: 'DELETE' | 'POST', url: string) =>
    server.inject({ method, url, headers: { authorization: `Bearer ${settings.token}` } })
  const isIdle = async () => !(await call('DELETE', '/load')).json<{ running: boolean }>().running
  watchdog.stop()
  await Promise.all([pollFor(isIdle, cleanupWithinMs), watchdog.ended, heal?.(ledger.entries())])
  const tearDown = async () => teardownReply.parse((await call('POST', '/teardown')).json()).problem === null
  if (removesData && !(await pollFor(tearDown, cleanupWithinMs, pollMs))) log.error('the test data was not removed')
  else if (ledger.entries().length === 0) rmSync(settings.folder, { recursive: true, force: true })
}

process.title = 'firedrill agent'
// A CI job or a service manager signals every process, but the command still needs this one to heal and to read.
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => {})
const [settings] = (await once(process, 'message')) as [AgentSettings]
await serve(settings).catch(async (error: unknown) => {
  const problem = redactor(settings.secrets)(messageOf(error))
  log.error(problem)
  await new Promise((resolve) => process.send!({ problem }, resolve))
})
process.exit()
