// Calls to agents, to the drained app, to the fence device and to the provisioner; failures become plain values for the core.
import { z } from 'zod'
import {
  agentCommandBody,
  awaitLsnReply,
  confirmReply,
  type ConfirmRequest,
  followReply,
  type FollowReply,
  type FollowRequest,
  markOriginalReply,
  promiseReply,
  type PromiseReply,
  promoteReply,
  refusal,
  restoreReply,
  type RestoreReply,
  type RestoreRequest,
} from '#services/shared/reference/agent.ts'
import { type DataSet, portsOf } from '#services/shared/reference/data-set.ts'
import type { History } from '#services/shared/reference/epoch.ts'
import { diskCapacity } from '#services/shared/reference/capacity.ts'
import {
  checkReply,
  drainReply,
  type Permit,
  permitRequest,
  type PermitRequest,
} from '#services/shared/reference/permit.ts'
import { provisionJob } from '#services/shared/reference/provisioner.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import { fenceReply } from '#services/shared/reference/fence.ts'
import { CallRefused, messageOf } from '#util/errors.ts'
import { type Call, call } from '#util/http.ts'
import type { WarmConnections } from '#services/shared/clients/warm-connections.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { refusalReason } from '#services/shared/reference/refusal.ts'
import type { Failure, ProvisionOutcome } from './core/inputs.ts'
import { callTimeouts, timings } from './core/settings.ts'

/** A connection that takes longer than this to respond is considered broken. */
const warmTimeoutMs = 1000

export interface CallOptions {
  readonly regions: readonly Region[]
  readonly dataSet: DataSet
  readonly commit: CommitMode
  readonly controlToken: string
  readonly fenceToken: string
  readonly provisionerToken: string
  readonly connections: WarmConnections
}

/** If an agent refused the command, `promised` is its promised epoch. Otherwise it is null. */
export function toFailure(error: unknown): Failure {
  if (error instanceof CallRefused) {
    const refused = refusal.safeParse(error.body)
    if (refused.success) return { promised: refused.data.promised, reason: refused.data.reason }
  }
  return { promised: null, reason: messageOf(error) }
}

export class RemoteCalls {
  readonly #options: CallOptions
  /** Control port of the data set's agents and gates. */
  readonly #port: number

  constructor(options: CallOptions) {
    this.#options = options
    this.#port = portsOf(options.dataSet).control
  }

  /** Keeps connections to all agents and gates open, which saves each command a WAN round trip. */
  async warm(): Promise<void> {
    await this.#options.connections.warm(async (connections) => {
      const ping = (authority: string, path: string): Promise<unknown> =>
        call({
          method: 'GET',
          authority: `${authority}:${this.#port}`,
          path,
          token: this.#options.controlToken,
          reply: z.unknown(),
          timeoutMs: warmTimeoutMs,
          connections,
        })
      await Promise.allSettled(
        this.#options.regions.flatMap((region) => [
          ping(`postgres.${region}`, '/status'),
          ping(`gate.${region}`, '/events?from=999999999'),
        ]),
      )
    })
  }

  async promise(region: Region, epoch: number): Promise<PromiseReply | Failure> {
    return this.#agent(region, '/promise', { epoch }, promiseReply, callTimeouts.promiseMs)
  }

  async original(region: Region, disk: string): Promise<void> {
    await this.#agent(region, '/original', { disk }, markOriginalReply, callTimeouts.originalMs)
  }

  async promote(region: Region, epoch: number, disk: string): Promise<{ history: History } | Failure> {
    const request = { epoch, disk, commit: this.#options.commit }
    return this.#agent(region, '/promote', request, promoteReply, callTimeouts.promoteMs)
  }

  async follow(region: Region, command: FollowRequest): Promise<FollowReply | Failure> {
    return this.#agent(region, '/follow', command, followReply, callTimeouts.followMs)
  }

  async restore(region: Region, command: RestoreRequest): Promise<RestoreReply | Failure> {
    return this.#agent(region, '/restore', command, restoreReply, callTimeouts.restoreMs)
  }

  async confirm(region: Region, command: ConfirmRequest): Promise<boolean> {
    return 'confirmed' in (await this.#agent(region, '/confirm', command, confirmReply, callTimeouts.confirmMs))
  }

  /** Resolves true as soon as the node's position covers `lsn`, false after `withinMs`. */
  async reach(region: Region, lsn: string, withinMs: number): Promise<boolean> {
    const outcome = await this.#agent(
      region,
      '/reach',
      { lsn, withinMs },
      awaitLsnReply,
      withinMs + callTimeouts.reachGraceMs,
    )
    return 'reached' in outcome && outcome.reached
  }

  async drain(region: Region, epoch: number, forwardTo: Region): Promise<{ lsn: string } | { reason: string }> {
    try {
      const reply = await this.#gate(region, {
        method: 'POST',
        path: '/drain',
        body: { dataSet: this.#options.dataSet.name, epoch, forwardTo, holdMs: timings.drainHoldMs },
        reply: drainReply,
        timeoutMs: timings.drainMs,
      })
      return reply.drained ? { lsn: reply.lsn } : { reason: `${reply.inFlight} writes are still in flight` }
    } catch (error) {
      return { reason: refusalReason(error) }
    }
  }

  async checkGate(region: Region, to: Region): Promise<string | null> {
    const request = { method: 'POST', path: '/check', body: { to }, reply: checkReply } as const
    return (await this.#gate(region, { ...request, timeoutMs: callTimeouts.checkMs })).problem
  }

  async freeBytes(region: Region): Promise<number> {
    const request = { method: 'GET', authority: `postgres.${region}:${this.#port}`, path: '/disk' } as const
    const token = this.#options.controlToken
    return (await call({ ...request, token, reply: diskCapacity, timeoutMs: callTimeouts.checkMs })).freeBytes
  }

  async undrain(region: Region, epoch: number): Promise<void> {
    await this.#gate(region, {
      method: 'DELETE',
      path: '/drain',
      body: { epoch },
      reply: z.unknown(),
      timeoutMs: callTimeouts.undrainMs,
    })
  }

  async requestPermit(region: Region): Promise<PermitRequest> {
    const timeoutMs = callTimeouts.permitMs
    return await this.#gate(region, { method: 'POST', path: '/permit-request', reply: permitRequest, timeoutMs })
  }

  async givePermit(permit: Omit<Permit, 'dataSet'>): Promise<PermitRequest> {
    const body: Permit = { dataSet: this.#options.dataSet.name, ...permit }
    const timeoutMs = callTimeouts.permitMs
    return await this.#gate(permit.region, { method: 'PUT', path: '/permit', body, reply: permitRequest, timeoutMs })
  }

  async fence(path: '/fence' | '/unfence', site: Region, epoch: number): Promise<{ fenced: boolean; reason: string }> {
    const { dataSet, fenceToken } = this.#options
    try {
      const reply = await call({
        method: 'POST',
        authority: `wan:${ports.control}`,
        path,
        token: fenceToken,
        body: { site, epoch, dataSet: dataSet.name },
        reply: fenceReply,
        timeoutMs: callTimeouts.fenceMs,
      })
      const reason = reply.fenced ? `The fence device has cut ${site} off` : `The fence device did not cut ${site} off`
      return { fenced: reply.fenced, reason }
    } catch (error) {
      return { fenced: false, reason: `The fence device failed: ${toFailure(error).reason}` }
    }
  }

  async provision(region: Region, epoch: number): Promise<ProvisionOutcome> {
    try {
      const { doneNs } = await call({
        method: 'POST',
        authority: `wan:${servicePorts.provisioner}`,
        path: '/provision',
        token: this.#options.provisionerToken,
        body: { region, size: 'full', epoch },
        reply: provisionJob,
        timeoutMs: callTimeouts.provisionMs,
      })
      return doneNs === null ? { stage: 'taken' } : { stage: 'done' }
    } catch (error) {
      return { stage: 'refused', reason: refusalReason(error) }
    }
  }

  async #gate<Shape extends z.ZodType>(
    region: Region,
    request: Pick<Call<Shape>, 'method' | 'path' | 'body' | 'reply' | 'timeoutMs'>,
  ): Promise<z.infer<Shape>> {
    const { controlToken: token, connections } = this.#options
    return await call({ ...request, authority: `gate.${region}:${this.#port}`, token, connections: connections.ready })
  }

  async #agent<Shape extends z.ZodType>(
    region: Region,
    path: string,
    body: object,
    reply: Shape,
    timeoutMs: number,
  ): Promise<z.infer<Shape> | Failure> {
    const authority = `postgres.${region}:${this.#port}`
    const token = this.#options.controlToken
    const connections = this.#options.connections.ready
    try {
      const command = agentCommandBody(this.#options.dataSet.name, body)
      return await call({ method: 'POST', authority, path, token, body: command, reply, timeoutMs, connections })
    } catch (error) {
      return toFailure(error)
    }
  }
}
