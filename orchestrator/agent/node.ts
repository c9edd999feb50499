// One Postgres node under orders. What is done, and in which order, is said by core/node-steps.ts; this carries it out.
import { rm } from 'node:fs/promises'
import { followerName, type Kept } from './core/decisions.ts'
import type { Begun, NodeCommands, ServerState, Steps } from './core/node-commands.ts'
import { NodeSteps } from './core/node-steps.ts'
import type {
  ConfirmReply,
  FollowReply,
  NodeState,
  OriginalReply,
  PromiseReply,
  PromoteReply,
} from '#protocol/agent.ts'
import type { RestoreOrder, RestoreReply } from '#protocol/backups.ts'
import type { Position } from '#protocol/epoch.ts'
import { otherRegions } from '#protocol/layout.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { monotonicNs } from '#runtime/clock.ts'
import { Session } from '#runtime/postgres.ts'
import { carryOut, type Performer } from '#runtime/procedure.ts'
import { Waiting } from '#runtime/waiting.ts'
import { awaitEndOfReplay, awaitNoReceiver, awaitReplayOf } from './cut.ts'
import { saveState } from './durable-state.ts'
import { commitEpoch } from './first-commit.ts'
import type { NodeOptions } from './node-options.ts'
import type { ConfirmOrder, FollowOrder, NodeView, PromoteOrder } from './core/decisions.ts'
import { pause } from './waits.ts'
import { localTarget, PostgresServer } from './postgres-server.ts'
import type { Sample } from './probe.ts'
import { promotePostgres } from './promotion.ts'
import { baseBackup, rewind, seesPrimary } from './rebuild.ts'
import { exportTail } from './lost-tail.ts'
import { awaitNoOwn, confirmOwn } from './own-confirmation.ts'
import { sourceOf, writeSettings } from './settings.ts'
import { NewTimelines, readForks } from './timelines.ts'

export class Node {
  readonly server: PostgresServer
  readonly timelines: NewTimelines
  readonly #options: NodeOptions
  readonly #steps: NodeSteps<AbortSignal>
  readonly #waiting = new Waiting()
  readonly #performer: Performer<NodeCommands<AbortSignal>>
  #session: Session | null = null
  #sourceChangedAtMs = 0
  #sample: Sample | null = null

  constructor(options: NodeOptions) {
    this.#options = options
    const { cluster, region, log, events, link, kept, commit } = options
    this.server = new PostgresServer(cluster, log, options.wallClock, () => this.#serverChanged())
    this.timelines = new NewTimelines(cluster, this, async () => this.#orders(), log, link, options.timelineLookMs)
    const ports = {
      regions: options.regions,
      region,
      serverState: (): ServerState => this.server.state,
      isStreaming: () => this.#sample?.streaming === true,
      turnedAway: () => link.turnedAway,
      nowMs: () => performance.now(),
      nowNs: () => monotonicNs().toString(),
      newStop: () => new AbortController(),
      begin: (steps: Steps<AbortSignal, void>) => void this.#run(steps),
      cutStream: () => {
        link.cut()
        link.openAhead(otherRegions(options, region))
      },
      prepareStream: (order: FollowOrder) => link.prepare(sourceOf(region, order)),
      forgetStream: () => this.#forgetStream(),
      reload: () => this.server.reload(),
      changed: () => options.changed(),
      wake: () => this.#waiting.wake(),
      note: events.add.bind(events),
      decided: (what: string, kind: string) => log.debug({ what, kind }, 'decided'),
    }
    this.#steps = new NodeSteps<AbortSignal>(ports, kept, commit)
    this.#performer = this.#commands()
  }

  /** What the steps ask for, on the real Postgres. */
  #commands(): Performer<NodeCommands<AbortSignal>> {
    const { cluster, region, log, link, appPassword, tell, restoreBackup } = this.#options
    const { server } = this
    return {
      save: (kept: Kept) => saveState(cluster.state, kept),
      configure: async (commit, standbys, follow, start) => {
        const source = follow === null ? null : sourceOf(region, follow)
        link.setSource(source, start)
        await writeSettings(cluster, { region, commit, standbys, source })
      },
      start: () => server.start(),
      stop: (how) => server.stop(how),
      ready: async (isHopeless, signal) => {
        this.#session = await server.ready(isHopeless, signal)
      },
      awaitNoReceiver: async (withinMs) => awaitNoReceiver(await this.#orders(), withinMs),
      findEndOfWal: async (signal) => awaitEndOfReplay(await this.#orders(), signal),
      readForks: () => readForks(cluster),
      promotePostgres: async (epoch, startLsn, signal) => {
        // The repository of an earlier epoch gets no WAL of this one.
        await rm(cluster.archiveConfig, { force: true })
        const timeline = await promotePostgres(await this.#orders(), cluster, startLsn, signal)
        tell({ epoch, primary: region, ...timeline })
      },
      commitEpoch: (epoch, signal) => commitEpoch(cluster, epoch, region, appPassword, signal),
      confirmItself: (epoch, signal) => confirmOwn(cluster, followerName(region, epoch), signal),
      awaitOthersOnly: async (epoch, signal) => awaitNoOwn(await this.#orders(), followerName(region, epoch), signal),
      exportTail: (epoch, fromLsn, toLsn) => this.#export(epoch, fromLsn, toLsn),
      seesPrimary: (primary, signal) => seesPrimary(primary, cluster, signal),
      expectTimeline: (epoch, endLsn, signal) => (link.asksAhead ? this.timelines.expect(epoch, endLsn, signal) : null),
      rewind: (primary, signal) => rewind(primary, cluster, server.account, log, signal),
      baseBackup: (primary, signal) => baseBackup(primary, cluster, server.account, signal),
      restoreBackup,
      until: (condition, withinMs, signal) => this.#waiting.until(condition, withinMs, signal),
      pause,
    }
  }

  #run<Result>(steps: Steps<AbortSignal, Result>): Promise<Result> {
    return carryOut(steps, this.#performer)
  }

  /**
   * What the probe saw in a look that began at `beganMs`. A stream seen before the last order says nothing of the present one, and a
   * walreceiver says that it streams also while its source turns it away, again and again.
   */
  observe(seen: Sample | null, beganMs: number): void {
    const isPresent = beganMs >= this.#sourceChangedAtMs && this.#options.link.turnedAway === null
    const sample = seen === null || isPresent ? seen : { ...seen, streaming: false }
    const wasStreaming = this.#sample?.streaming === true
    const isHealthChanged = (this.#sample === null) !== (sample === null)
    this.#sample = sample
    const { duty, isCopying } = this.#steps
    if (duty.kind === 'follower' && !isCopying && !wasStreaming && sample?.streaming === true)
      this.#options.events.add('agent-streaming', duty.epoch, `streams from ${duty.primary}`)
    if (isHealthChanged || wasStreaming !== (sample?.streaming === true)) this.#options.changed()
  }

  #forgetStream(): void {
    this.#sourceChangedAtMs = performance.now()
    if (this.#sample !== null) this.#sample = { ...this.#sample, streaming: false }
  }

  view(): NodeView & { sample: Sample | null; state: NodeState; epochCommitted: boolean } {
    const { epochCommitted } = this.#steps
    return { ...this.#steps.view(), sample: this.#sample, state: this.#steps.state(), epochCommitted }
  }

  /** Where the node stands now; null while it is incomplete or Postgres isn't up. */
  get position(): Position | null {
    return this.#steps.positionFrom(this.#sample?.lsn ?? null)
  }

  boot(): Promise<void> {
    return this.#run(this.#steps.boot())
  }

  async shutDown(): Promise<void> {
    this.#steps.shutDown()
    await this.server.stop('fast')
  }

  async promise(epoch: number): Promise<PromiseReply> {
    const stands = await this.#run(this.#steps.promise(epoch))
    return { region: this.#options.region, epoch, ...stands, atNs: monotonicNs().toString() }
  }

  /** Not in turn: it changes nothing. */
  async reach(lsn: string, withinMs: number): Promise<boolean> {
    return awaitReplayOf(await this.#orders(), lsn, withinMs)
  }

  async beOriginal(disk: string): Promise<OriginalReply> {
    await this.#run(this.#steps.beOriginal(disk))
    return { original: true }
  }

  promote(order: PromoteOrder, commit: CommitMode): Promise<Begun & PromoteReply> {
    return this.#run(this.#steps.promote(order, commit))
  }

  async confirm(order: ConfirmOrder): Promise<ConfirmReply> {
    await this.#run(this.#steps.confirm(order))
    return { confirmed: true }
  }

  async follow(order: FollowOrder): Promise<FollowReply> {
    return { epoch: order.epoch, way: await this.#run(this.#steps.follow(order)) }
  }

  restore(order: RestoreOrder): Promise<RestoreReply> {
    return this.#run(this.#steps.restore(order))
  }

  /** The session for orders, kept open so that a promise need not wait for a new one. */
  async #orders(): Promise<Session> {
    if (this.#session === null || !this.#session.isOpen)
      this.#session = await Session.open(localTarget(this.#options.cluster, 'agent'))
    return this.#session
  }

  async #export(epoch: number, fromLsn: string, toLsn: string): Promise<void> {
    const tail = await exportTail(
      await this.#orders(),
      this.#options.cluster,
      this.#options.region,
      epoch,
      fromLsn,
      toLsn,
    )
    if (tail === null) return
    const rest = tail.whole ? '' : '; the beginning of that WAL had been removed, and what it held is in no file'
    const reason = `${tail.transactions} transactions past ${fromLsn} go: see ${tail.name}${rest}`
    this.#options.events.add('agent-exported', epoch, reason, { name: tail.name })
  }

  #serverChanged(): void {
    if (this.server.state !== 'up') this.#sample = null
    if (this.server.state === 'crashed') this.#steps.postgresCrashed()
    this.#options.changed()
    this.#waiting.wake()
  }
}
