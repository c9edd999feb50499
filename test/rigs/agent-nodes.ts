// Three Postgres nodes with their agents on one network. There are no controllers; the tests send the commands.
import assert from 'node:assert/strict'
import { z } from 'zod'
import {
  agentCommandBody,
  agentStatus,
  type AgentStatus,
  followReply,
  type FollowReply,
  markOriginalReply,
  promiseReply,
  type PromiseReply,
  promoteReply,
  type PromoteReply,
  type TimelineNotice,
  timelineReply,
  type TimelineReply,
} from '#services/shared/reference/agent.ts'
import type { History, Position } from '#services/shared/reference/epoch.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import { lastOctet } from '#services/shared/site-addresses.ts'
import { ports, type Region } from '#schema/topology/sites.ts'
import { regionHosts } from '#services/shared/reference/host-numbers.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import { paths } from '#orchestrator/agent/paths.ts'
import { CallRefused } from '#util/errors.ts'
import { call } from '#util/http.ts'
import { siteVariables } from '../fixtures/reference-layouts.ts'
import { eventually, Rig, type RigNetwork, type StartedRigContainer } from './rig.ts'

const { regions } = standardLayout
const secrets = {
  control: 'c'.repeat(32),
  fence: 'f'.repeat(32),
  provisioner: 'o'.repeat(32),
  postgres: 'p'.repeat(32),
}

export class AgentNode {
  readonly region: Region
  readonly #container: StartedRigContainer
  #authority = ''
  /** Disk ID to include in commands. */
  #disk = ''

  private constructor(region: Region, container: StartedRigContainer) {
    this.region = region
    this.#container = container
  }

  static async run(region: Region, rig: Rig, network: RigNetwork, commit: CommitMode): Promise<AgentNode> {
    const address = (site: Region, host: 'postgres' | 'controller'): string =>
      `${network.net}.${lastOctet(standardLayout, site, regionHosts[host])}`
    const hosts = (['postgres', 'controller'] as const).flatMap((host) =>
      regions.map((site): [string, string] => [`${host}.${site}`, address(site, host)]),
    )
    const container = await rig
      .container('postgres')
      .withName(`${rig.name}-${region}`)
      // The address is static because nodes authorize their peers by address.
      .withAddress(network, address(region, 'postgres'))
      .withHosts(Object.fromEntries(hosts))
      .withEnvironment({
        ...siteVariables(region, { commit }),
        FIREDRILL_NETS: Array.from({ length: 6 }, () => network.net).join(','),
        FIREDRILL_SECRETS: '/run/secrets.json',
        // A long timeout keeps the result independent of machine load.
        FIREDRILL_TIMELINE_LOOK_MS: '10000',
      })
      .withCopyContentToContainer([{ content: JSON.stringify(secrets), target: '/run/secrets.json' }])
      .withExposedPorts(ports.control)
      .run()
    const node = new AgentNode(region, container)
    await node.#untilStandby()
    await node.original()
    return node
  }

  /** Marks the disk as original, as a controller does when no epoch exists yet. */
  async original(disk = this.#disk): Promise<void> {
    await this.#call('POST', '/original', { disk }, markOriginalReply)
  }

  /** Erases the node's volume and kills the node. */
  async loseDisk(): Promise<void> {
    await this.run('sh', '-c', `rm -rf ${paths.volume}/*`)
    await this.kill()
  }

  /** Restarts the node after `kill`. */
  async start(): Promise<void> {
    await this.#container.start()
    await this.#untilStandby()
  }

  async #untilStandby(): Promise<void> {
    this.#authority = await this.#container.at(ports.control)
    await this.#withLog(
      eventually(`${this.region} to be a standby`, async () => {
        const status = await this.status().catch(() => null)
        if (status !== null) this.#disk = status.disk
        return status !== null && (!status.consistent || (status.state === 'standby' && status.position !== null))
      }),
    )
  }

  async log(): Promise<string> {
    return (await this.#container.log()).replaceAll(/.*("level":.*)/g, '$1')
  }

  async #withLog<Value>(work: Promise<Value>): Promise<Value> {
    return work.catch(async (error: Error) => {
      throw new Error(`${error.message}; its log:\n${await this.log()}`, { cause: error })
    })
  }

  async kill(): Promise<void> {
    await this.#container.kill()
  }

  async #call<Shape extends z.ZodType>(
    method: 'GET' | 'POST',
    path: string,
    body: unknown,
    reply: Shape,
  ): Promise<z.infer<Shape>> {
    const command = method === 'POST' ? agentCommandBody('orders', body as object) : undefined
    // A promotion returns after its first quorum commit, which may have to wait for another node's rewind.
    const timeoutMs = 60_000
    return call({ method, authority: this.#authority, path, token: secrets.control, body: command, reply, timeoutMs })
  }

  status(): Promise<AgentStatus> {
    return this.#call('GET', '/status', undefined, agentStatus)
  }

  promise(epoch: number): Promise<PromiseReply> {
    return this.#call('POST', '/promise', { epoch }, promiseReply)
  }

  get disk(): string {
    return this.#disk
  }

  promote(epoch: number, commit: CommitMode = 'quorum', disk = this.#disk): Promise<PromoteReply> {
    return this.#call('POST', '/promote', { epoch, disk, commit }, promoteReply)
  }

  /** Retries, like a controller, while Postgres is starting and the end of its WAL is unknown. */
  follow(epoch: number, primary: Region, history: History, ahead = false, disk = this.#disk): Promise<FollowReply> {
    return eventually(`${this.region} to know the end of its WAL`, async () => {
      try {
        return await this.#call('POST', '/follow', { epoch, disk, primary, history, ahead }, followReply)
      } catch (error) {
        if (error instanceof CallRefused && error.message.includes('retry later')) return null
        throw error
      }
    })
  }

  /** Sends the notice that a promoted node's agent would send. */
  receive(notice: TimelineNotice): Promise<TimelineReply> {
    return this.#call('POST', '/timeline', notice, timelineReply)
  }

  get<Shape extends z.ZodType>(path: string, reply: Shape): Promise<z.infer<Shape>> {
    return this.#call('GET', path, undefined, reply)
  }

  /** Output of a command in the container. */
  async run(...command: string[]): Promise<string> {
    return (await this.#container.exec(command)).output.trim()
  }

  sql(statement: string): Promise<string> {
    return this.run('psql', '-U', 'agent', '-d', 'firedrill', '-AtX', '-c', statement)
  }

  /** Inserts an order and waits for the commit to be confirmed. */
  order(key: string): Promise<string> {
    return this.sql(`INSERT INTO orders (id, idempotency_key, customer, item, quantity, region, epoch)
      VALUES (gen_random_uuid(), '${key}', 'c', 'i', 1, '${this.region}', 0)`)
  }

  async keys(): Promise<string[]> {
    const text = await this.sql('SELECT idempotency_key FROM orders ORDER BY 1')
    return text === '' ? [] : text.split('\n')
  }

  async events(): Promise<{ kind: string; reason: string }[]> {
    return (
      await this.get('/events', z.object({ events: z.array(z.object({ kind: z.string(), reason: z.string() })) }))
    ).events
  }

  async exports(): Promise<string[]> {
    return (await this.get('/exports', z.object({ exports: z.array(z.string()) }))).exports
  }

  async streams(from: Region): Promise<void> {
    await this.#withLog(
      eventually(`${this.region} to stream from ${from}`, async () => {
        const status = await this.status()
        return status.consistent && !status.empty && status.following === from
      }),
    )
  }
}

export class AgentNodes implements AsyncDisposable {
  readonly a: AgentNode
  readonly b: AgentNode
  readonly c: AgentNode
  readonly #rig: Rig

  private constructor(rig: Rig, nodes: AgentNode[]) {
    this.#rig = rig
    const [a, b, c] = nodes
    assert.ok(a !== undefined && b !== undefined && c !== undefined)
    this.a = a
    this.b = b
    this.c = c
  }

  static async start(commit: CommitMode = 'quorum'): Promise<AgentNodes> {
    const rig = await Rig.open('agent')
    try {
      const network = await rig.network()
      return new AgentNodes(
        rig,
        await Promise.all(regions.map(async (region) => AgentNode.run(region, rig, network, commit))),
      )
    } catch (error) {
      await rig[Symbol.asyncDispose]()
      throw error
    }
  }

  get all(): AgentNode[] {
    return [this.a, this.b, this.c]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#rig[Symbol.asyncDispose]()
  }
}

/** Requests a promise and retries, like a controller, until the reply includes the node's WAL position. */
export async function promiseWithPosition(
  node: AgentNode,
  epoch: number,
): Promise<PromiseReply & { position: Position }> {
  return eventually('a promise with a position', async () => {
    const reply = await node.promise(epoch)
    const { position } = reply
    return position !== null && { ...reply, position }
  })
}

/** An ordinary failover: all promise, one is promoted, the others follow it. Returns the epoch's history. */
export async function failOverTo(epoch: number, primary: AgentNode, followers: AgentNode[]): Promise<History> {
  const [own] = await Promise.all([
    promiseWithPosition(primary, epoch),
    ...followers.map((node) => node.promise(epoch)),
  ])
  const history = [...own.history, { epoch, startLsn: own.position.lsn }]
  const [reply] = await Promise.all([
    primary.promote(epoch),
    ...followers.map((node) => node.follow(epoch, primary.region, history)),
  ])
  assert.deepEqual(reply.history, history)
  await Promise.all(followers.map((node) => node.streams(primary.region)))
  return history
}

/** Commits locally, without waiting for a standby. */
export function writeAlone(node: AgentNode, statement: string): Promise<string> {
  return node.sql(`SET synchronous_commit = local; ${statement}`)
}
