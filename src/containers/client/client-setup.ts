// Connects a load client to the driver in its settings, and serves the routes of src/schema/load/driver.ts.
import { appendFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import type { FastifyInstance, FastifyReply } from 'fastify'
import { listDatabases } from '#databases/registry.ts'
import { type ClientSettings, finalReadRequest, type WorkloadSettings, workloadSettings } from '#schema/load/driver.ts'
import { tablesRequest, trackRequest } from '#schema/load/key-tables.ts'
import { visitRequest } from '#schema/load/search.ts'
import { setupRequest } from '#schema/load/setup.ts'
import { type Area, ports } from '#schema/topology/sites.ts'
import { addEventsRoute, EventLog } from '#util/event-log.ts'
import { issuedSecretsFile, marksOf, redactMarked } from '#util/issued-secrets.ts'
import type { Log } from '#util/log.ts'
import { expectShape } from '#util/malformed.ts'
import { messageOf } from '#util/errors.ts'
import { type Redact, redactor } from '#util/secrets.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { trialRequest } from '#schema/load/trial.ts'
import {
  type ConfiguredDriver,
  type Driver,
  finalReadTimeoutMs,
  type Observer,
  ServersDiverged,
} from '#drivers/driver.ts'
import { createReplicaReader, readMember } from './create-driver.ts'
import { addFailoverRoutes } from './failover-routes.ts'
import type { Load } from './load.ts'
import { ResponseLog } from '#drivers/http/response-log.ts'
import { addResponseRoutes } from './response-routes.ts'
import { createRoleMonitor } from './roles.ts'
import { addTestDataRoutes } from './test-data-routes.ts'
import { Trial } from './trial.ts'

export interface ClientSetup {
  readonly port: number
  readonly dataSet?: string
  /** Returns the driver for a new load plan, or for final reads. The caller adds traffic steering to it. */
  prepare(): Promise<Driver>
  /** Returns undefined unless the workload has HTTP requests. */
  browser?(): ConfiguredDriver['browser']
  logins?(): ConfiguredDriver['logins']
  /** Called when a plan starts. The returned function is called when it ends. */
  watch?(): () => void
  /** @param write sends a probe write of the running load */
  addRoutes?(control: FastifyInstance, write: Load['write']): void
}

/** The exports of the module that a stack with its own driver names in FIREDRILL_MODULE. */
export interface ClientModule {
  /** Returns one client per data set. */
  createClients(area: Area): readonly ClientSetup[]
}

const maxMessageLength = 500

/**
 * Returns the name of the database member at `host[:port]`. A non-default port is appended to the name, because one
 * container may run several servers.
 */
export function memberAt(node: string, memberByHost: ClientSettings['memberByHost'] = {}): string | undefined {
  const [, host = '', port = ''] = /^([^:]+)(:\d+)?$/.exec(node) ?? []
  if (!Object.hasOwn(memberByHost, host)) return undefined
  const isUsual = listDatabases().some(({ schemes }) => port === `:${schemes[0].port}`)
  return `${memberByHost[host]}${isUsual ? '' : port}`
}

/**
 * Limits the memory spent on recognizing secrets, in case an app sets a new cookie in every response. The secrets of
 * logins are recorded even beyond this limit.
 */
const maxMarks = 200_000

interface SecretRecorder extends Observer {
  /** Removes the recorded secrets from a text. If this function is absent, no response is kept or quoted. */
  readonly redact?: Redact
}

function createSecretRecorder(): SecretRecorder {
  const recorded = new Set<string>()
  return {
    redact: (text) => redactMarked(text, recorded),
    onSecret(secret, isOfLogin) {
      const marks = marksOf(secret).filter((mark) => !recorded.has(mark))
      if (marks.length === 0 || (recorded.size > maxMarks && !isOfLogin)) return
      appendFileSync(issuedSecretsFile, `${marks.join('\n')}\n`)
      for (const mark of marks) recorded.add(mark)
    },
  }
}

export async function configuredClient(
  initial: ClientSettings,
  area: Area,
  clients: number,
  log: Log,
  observer = createSecretRecorder(),
): Promise<ClientSetup> {
  let settings = initial
  let removeSecrets = redactor(settings.secrets)
  // Secrets are removed before the text is truncated, because a truncated password would no longer be recognized.
  const redact = (text: string): string => removeSecrets(text).slice(0, maxMessageLength)
  const quote = (text: string): string => quoteOutput(redact(text))
  const responses = observer.redact && new ResponseLog((text) => observer.redact!(removeSecrets(text)))
  let trial = await Trial.open(settings.driver, clients, { ...observer, responses })
  let { driver } = trial
  const events = new EventLog('client', area, undefined, log)
  const roles = await createRoleMonitor(settings, quote)
  /** Replaces the workload. A driver whose settings are unchanged keeps its login. */
  async function replaceWorkload(edited: WorkloadSettings) {
    const isChanged = !isDeepStrictEqual(edited.driver, settings.driver)
    if (isChanged) {
      const previous = driver
      trial = await Trial.open(edited.driver, clients, { ...observer, responses })
      driver = trial.driver
      previous.close()
    }
    settings = { ...settings, ...edited, secrets: [...new Set([...settings.secrets, ...edited.secrets])] }
    removeSecrets = redactor(settings.secrets)
    return { isChanged }
  }
  const unavailable = (reply: FastifyReply) => (error: unknown) =>
    reply.code(503).send({ error: 'unavailable', reason: quote(messageOf(error)) })
  const reader = await createReplicaReader(settings.replicas)
  const redacting =
    (invoke: Driver['invoke']): Driver['invoke'] =>
    async (...parameters) => {
      const { reason = null, node = null, ...rest } = await invoke(...parameters)
      return {
        ...rest,
        reason: reason && redact(reason),
        node: node && (memberAt(node, settings.memberByHost) ?? redact(node)),
      }
    }
  const replicas = async () => new Map(reader.connect().map(([name, invoke]) => [name, redacting(invoke)]))
  return {
    port: ports.control,
    prepare: async () => ({
      invoke: redacting(driver.invoke.bind(driver)),
      requests: driver.requests,
      isAvailabilityOnly: driver.isAvailabilityOnly,
      // Replicas can be read directly only with a database URL. Other drivers do not store their data in firedrill's
      // own tables.
      ...(settings.driver.kind === 'url' && settings.replicas.length > 0 && { replicas }),
    }),
    browser: () => driver.browser,
    logins: () => driver.logins,
    watch() {
      responses?.restart()
      return roles.watch((kind, service, reason) => events.add(kind, undefined, reason, { region: area, service }))
    },
    addRoutes(control, write) {
      addEventsRoute(control, events)
      for (const [store, endpoint] of Object.entries(settings.stores ?? {}))
        addFailoverRoutes(control, store, endpoint, quote, write)
      control.addHook('onClose', async () => [driver, roles, reader].forEach((client) => client.close()))
      control.get('/roles', async () => ({ members: await roles.read() }))
      control.post('/trial', async ({ body }) => {
        const { workload, ...request } = expectShape(trialRequest, body)
        if (workload === undefined) return trial.run(request, settings.secrets)
        using other = await Trial.open(workload.driver, clients, { ...observer, sharesLogin: request.sharesLogin })
        return await other.run(request, [...settings.secrets, ...workload.secrets])
      })
      control.put('/workload', async ({ body }) => {
        const reply = await replaceWorkload(expectShape(workloadSettings, body))
        if (reply.isChanged) responses?.clear()
        return reply
      })
      if (responses !== undefined) addResponseRoutes(control, responses, () => ({ settings: settings.driver, driver }))
      control.post('/visit', async ({ body }) =>
        (await import('./visit.ts')).visit(expectShape(visitRequest, body), observer),
      )
      control.post('/setup', async ({ body }) =>
        (await import('./send-setup.ts')).sendSetup(expectShape(setupRequest, body), observer),
      )
      control.post('/tables/track', async ({ body }) => {
        await driver.tables?.track(expectShape(trackRequest, body).prefix)
        return {}
      })
      control.get('/tables/counts', (_incoming, reply) => driver.tables?.countRows().catch(unavailable(reply)))
      control.post('/tables', ({ body }, reply) =>
        driver.tables
          ?.read(expectShape(tablesRequest, body))
          .then((tables) => ({ tables, isOnlyRead: driver.finalSource === 'tables' }), unavailable(reply)),
      )
      if (driver.testData !== undefined) addTestDataRoutes(control, driver.testData, removeSecrets)
      control.post('/deliveries', (_incoming, reply) =>
        driver.deliveries?.(finalReadTimeoutMs).catch(unavailable(reply)),
      )
      control.post('/effects', ({ body }, reply) =>
        driver.effect
          ?.count(expectShape(finalReadRequest, body).writes)
          .then((counts) => ({ counts }), unavailable(reply)),
      )
      control.get(
        '/items/paths',
        async (_incoming, reply) => trial.verifier.paths ?? unavailable(reply)('the workload has not passed its trial'),
      )
      control.get('/backlog', (_incoming, reply) =>
        driver.effect?.backlog().then((jobs) => ({ jobs }), unavailable(reply)),
      )
      control.post('/final-read', async (incoming, reply) => {
        const { writes, member, prefix } = expectShape(finalReadRequest, incoming.body)
        try {
          const direct =
            member === undefined
              ? null
              : await readMember(
                  settings,
                  member,
                  writes.map(({ key }) => key),
                )
          const rows = direct?.rows ?? (writes.length === 0 ? [] : await driver.finalRead(writes, finalReadTimeoutMs))
          const written = new Map(writes.map(({ key, value }) => [key, value?.toString()]))
          const altered = rows.filter(([key, value]) => value !== undefined && value !== (written.get(key) ?? value))
          const keys = rows.map(([key]) => key)
          const hasQuery = settings.driver.kind === 'http' && settings.driver.verify !== undefined
          const listed =
            hasQuery && prefix !== undefined
              ? keys.filter((key) => key.startsWith(prefix) || written.has(key))
              : undefined
          return {
            present: keys.filter((key) => written.has(key)),
            altered: altered.map(([key]) => key),
            listed,
            isDeferred: trial.verifier.isDeferred,
            isStandby: direct?.isStandby,
          }
        } catch (error) {
          if (error instanceof ServersDiverged) {
            const present = [...new Set([...error.keysByServer.values()].flat())]
            return { present, byServer: Object.fromEntries(error.keysByServer) }
          }
          return unavailable(reply)(error)
        }
      })
    },
  }
}
