// The control API of a load client, which runs a load plan and logs the outcome of every operation.
import { randomUUID } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { browseRequest } from '#schema/load/browse.ts'
import type { Layout } from '#schema/topology/layout.ts'
import {
  extraRequests,
  firstMarkerSeq,
  loadEnd,
  loadPause,
  loadPlan,
  loadRaise,
  type LoadPlan,
  type LoadStatus,
  type Operation,
} from '#schema/load/operation.ts'
import type { Area } from '#schema/topology/sites.ts'
import { finalValuesRequest } from '#schema/load/workload.ts'
import { monotonicNs } from '#util/clock.ts'
import { createControlListener } from '#util/control-listener.ts'
import type { Log } from '#util/log.ts'
import { expectShape, MalformedRequest } from '#util/malformed.ts'
import type { ClientSetup } from './client-setup.ts'
import type { Driver } from '#drivers/driver.ts'
import { sendExtraRequests } from './extra-requests.ts'
import { readReplicas } from './final-values.ts'
import { addItemRoutes, type WithDriver } from './item-routes.ts'
import { type Load, startLoad } from './load.ts'
import { addLoginRoutes, type WithTransport } from './login-routes.ts'
import { createOperationLog } from './operation-log.ts'
import type { Locator } from './steering/locator.ts'
import { type loadSteering, steer, transportOf } from './steering/steer.ts'

/** Maximum age of a plan's start time. An older plan would begin with a burst of overdue operations. */
const latestStartNs = 2_000_000_000n
/** Page size, small enough that parsing a page does not block the reader. */
const maxLines = 5000
const processSinceNs = monotonicNs().toString()

interface ListenerOptions {
  readonly site: Area
  readonly topology: Layout
  readonly token: string
  readonly locate: Awaited<ReturnType<typeof loadSteering>> | null
  /** The number of operations that are kept for GET /operations. */
  readonly maxRetained: number
  readonly log: Log
}

const steered = (driver: Driver, locator: Locator | undefined): Driver => (locator ? steer(driver, locator) : driver)

function addDriverRoutes(
  control: FastifyInstance,
  client: ClientSetup,
  { site, topology, locate }: ListenerOptions,
  latestLoad: () => Load | undefined,
): void {
  const withDriver: WithDriver = async (work) => {
    const ending = new AbortController()
    const driver = steered(await client.prepare(), locate?.(ending.signal, client.dataSet))
    return work(driver).finally(() => ending.abort())
  }
  const withTransport: WithTransport = (work) => {
    const ending = new AbortController()
    const locator = locate?.(ending.signal, client.dataSet)
    return work(locator && transportOf(locator.nextClient('probe'))).finally(() => ending.abort())
  }
  addItemRoutes(control, withDriver, latestLoad)
  addLoginRoutes(control, () => client.logins?.(), withTransport)
  control.post('/markers', async ({ body }) => {
    const stated = expectShape(loadPlan, body)
    const writes: Operation[] = []
    await withDriver((driver) => {
      const plan = { ...stated, firstKeySeq: firstMarkerSeq, startNs: `${monotonicNs()}` }
      const log = { append: (write: Operation) => writes.push(write) }
      return startLoad({ layout: topology, area: site, plan, driver, log }).ended
    })
    return writes
  })
  control.post('/extra-requests', async ({ body }) => {
    const request = expectShape(extraRequests, body)
    return withDriver((driver) => sendExtraRequests(driver, site, topology, request))
  })
  control.post('/browse', async ({ body }) => {
    const request = expectShape(browseRequest, body)
    const browser = client.browser?.()
    if (browser === undefined) throw new MalformedRequest('the workload has no HTTP requests')
    return withTransport((transport) => browser.send(request, transport))
  })
  control.post('/final-values', async ({ body }) =>
    readReplicas(await client.prepare(), site, expectShape(finalValuesRequest, body)),
  )
}

export function createClientListener(client: ClientSetup, options: ListenerOptions): FastifyInstance {
  const { site, topology, token, locate, maxRetained, log } = options
  let latest: { readonly plan: LoadPlan; readonly load: Load } | null = null
  let operations = createOperationLog(maxRetained)
  let run: string = randomUUID()

  function status(): LoadStatus {
    const idle = { running: false, planned: 0, inFlight: 0, done: 0 }
    const { drill, timeoutMs } = latest?.plan ?? { drill: null, timeoutMs: 0 }
    return { ...(latest?.load.status() ?? idle), run, processSinceNs, drill, timeoutMs }
  }

  const control = createControlListener(token)
  client.addRoutes?.(control, async (patienceMs) => latest?.load.write(patienceMs))
  addDriverRoutes(control, client, options, () => latest?.load)

  control.post('/load', async (incoming, reply) => {
    const plan = expectShape(loadPlan, incoming.body)
    const lateNs = monotonicNs() - BigInt(plan.startNs)
    if (lateNs > latestStartNs)
      throw new MalformedRequest(
        `field startNs: the start time is ${lateNs / 1_000_000n} ms in the past, but the limit is 2 s; use the WAN's clock`,
      )
    const direct = await client.prepare()
    if (status().running) {
      return reply
        .code(409)
        .send({ error: 'busy', reason: 'a load plan is already running; stop it with DELETE /load' })
    }
    operations = createOperationLog(maxRetained)
    run = randomUUID()
    const ending = new AbortController()
    const driver = steered(direct, locate?.(ending.signal, client.dataSet))
    const started = startLoad({ layout: topology, area: site, plan, driver, log: operations })
    void started.ended.then(() => ending.abort())
    latest = { plan, load: started }
    log.info({ plan, run }, 'load started')
    const stopWatching = client.watch?.()
    void started.ended.then(stopWatching).then(() => log.info(started.status(), 'load ended'))
    return status()
  })

  control.get('/load', status)
  control.delete('/load', () => {
    latest?.load.endAt(0n)
    return status()
  })
  control.post('/load/raise', ({ body }) => {
    latest?.load.raiseRate(expectShape(loadRaise, body).rate)
    return status()
  })
  control.post('/load/burst', () => {
    latest?.load.burst()
    return status()
  })
  control.post('/load/suspend-probes', () => {
    latest?.load.suspendProbes()
    return status()
  })
  control.post('/load/pause', async ({ body }) => {
    await latest?.load.gate.close(expectShape(loadPause, body).hanging)
    return status()
  })
  control.post('/load/resume', () => {
    latest?.load.gate.open()
    return status()
  })
  control.post('/load/end', async (incoming, reply) => {
    const { drill, untilNs } = expectShape(loadEnd, incoming.body)
    if (latest?.plan.drill !== drill) {
      const reason = `drill ${drill} has no load plan here; ${latest === null ? 'no plan has been started' : `the latest plan belongs to ${latest.plan.drill}`}`
      return reply.code(409).send({ error: 'other-plan', reason })
    }
    latest.load.endAt(BigInt(untilNs))
    return status()
  })

  control.get('/operations', async (incoming, reply) => {
    const requested = (incoming.query as { from?: string }).from ?? '0'
    const from = /^\d+$/.test(requested) ? Number(requested) : Number.NaN
    reply.header('x-run', run).header('x-first', String(operations.first())).header('x-end', String(operations.next()))
    if (!(from >= 0 && from <= operations.next()))
      throw new MalformedRequest(`field from: expected 0 to ${operations.next()}, found ${JSON.stringify(requested)}`)
    if (from < operations.first()) {
      const reason = `operations below ${operations.first()} have been dropped; fetch more often`
      return reply.code(410).send({ error: 'gone', reason })
    }
    const lines = operations.from(from, maxLines)
    return reply
      .header('content-type', 'application/x-ndjson')
      .header('x-next', String(from + lines.length))
      .send(lines.join(''))
  })

  return control
}
