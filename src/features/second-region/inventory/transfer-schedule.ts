// Takes the snapshots and the backups of a drill: one for its marker keys, and then one in each interval.
import type { ComposeWorld } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import type { Recovery } from '#compose/state/recovery.ts'
import type { LoadOutcome, Observation } from '#extensions/observer.ts'
import { isAcked } from '#judge/measure/history/operations.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { policy } from '#judge/policy.ts'
import type { DrillScope } from '#run/drill-scope.ts'
import { isActive } from '#run/steps/lost-region.ts'
import { sinceMs, type Span } from '#schema/nanoseconds.ts'
import { locationOf } from '#schema/record/app-state.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import type { RestEvidence } from '#schema/record/manifests.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import { formatMs } from '#schema/values.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import { pause, throwIfInterrupted, waitUntil } from '#util/wait.ts'
import { listDumpSteps } from '../backup/default-steps.ts'
import { hasHostScripts, type HostScripts, prepareHostScripts } from '../backup/host-scripts.ts'
import { listPlaces, measureFolder, measureNewFiles } from '../backup/places.ts'
import { readFreeBytes, runTimedStep } from '../backup/run-step.ts'
import type { RegionEvidence } from '../evidence.ts'
import { dumpFolder } from '../generation/generate.ts'
import { FileCopies } from '../operator/copies.ts'
import { instanceIn, ReplicatedStore } from '../operator/replicas.ts'
import { readPrimaryRegion, readStandbyState } from '../operator/state.ts'
import type { BackupResult, RealBackup, TimedStep } from '../results.ts'
import { maxDataAgeMs, regionA, regionB, type SecondRegion } from '../topology.ts'

type Releasing = Parameters<NonNullable<Recovery['makeCurrent']>>[0]
type StaleTransfers = RestEvidence['staleTransfers']

/** Below this, a step that has failed may only have lacked space. */
const minFreeBytes = 64 * 2 ** 20
const writePollMs = 100
const unheld: Releasing = (_services, work) => work()

export class TransferSchedule implements Observation {
  realBackup: RealBackup | undefined
  readonly #scope: DrillScope
  readonly #world: ComposeWorld
  readonly #definition: Definition
  readonly #plan: SecondRegion
  readonly #copies: FileCopies
  readonly #cleanup = new AsyncDisposableStack()
  readonly #pauses: Span[] = []
  #scripts: HostScripts | undefined
  /** The first backup, or the first that failed. */
  #backup: BackupResult | undefined
  /** The times of the snapshots that region b has received. */
  readonly #copiesMs: number[] = []
  #timer: Repetition | undefined
  /** The latest transfer under load. A snapshot must not change while it is fetched. */
  #latest: Promise<unknown> = Promise.resolve()

  /** @throws EnvironmentError */
  static async open(scope: DrillScope, definition: Definition): Promise<TransferSchedule> {
    const schedule = new TransferSchedule(scope, definition)
    const world = schedule.#world
    if (hasHostScripts(scope.runbook))
      schedule.#scripts = await prepareHostScripts(world, definition, schedule.#cleanup)
    // The restore must not find the dumps that firedrill made for a new standby.
    for (const store of scope.runbook.backup === undefined ? [] : schedule.#plan.replicated)
      await world.fillFolder(instanceIn(world, regionA, store), dumpFolder)
    return schedule
  }

  private constructor(scope: DrillScope, definition: Definition) {
    this.#scope = scope
    this.#world = scope.world as ComposeWorld
    this.#definition = definition
    this.#plan = this.#world.topology.secondRegion!
    this.#copies = new FileCopies(this.#world, definition, scope.signal)
  }

  get obstacle(): string | undefined {
    return this.realBackup?.steps.some(({ failed }) => failed) ? 'the real backup could not be restored' : undefined
  }

  get planVariables(): Observation['planVariables'] {
    return this.#scripts?.variablesIn(regionB)
  }

  async onLoadStarted(): Promise<void> {
    if (!this.#isPeriodic) return
    const options = { everyMs: this.#plan.intervalMs, signal: this.#scope.signal }
    this.#timer = repeat(options, () => this.#inTurn(() => this.#transferIfDue()))
  }

  async flushTransfers(signal: AbortSignal): Promise<boolean> {
    if (this.#awaitsService) return false
    if (this.#isPeriodic) await this.#waitForWrites(signal)
    const limit = AbortSignal.any([
      signal,
      AbortSignal.timeout(this.#world.topology.backupWithinMs ?? policy.assumedLagMs),
    ])
    const [ofReplicas, isTransferred] = await Promise.all([
      this.#catchUp(limit),
      this.#inTurn(() => this.#transferIfDue()),
    ])
    return ofReplicas.length === 0 && isTransferred
  }

  /** See `Recovery`. */
  async makeCurrent(releasing: Releasing): Promise<StaleTransfers> {
    if (this.#plan.pattern === 'backup') await this.#backUp(releasing)
    const ofFiles = this.#takeSnapshot().then(
      () => this.#fetch('follow'),
      (error: unknown) => this.#describe(this.#plan.copies.map(locationOf), error),
    )
    return (await Promise.all([this.#catchUp(this.#scope.signal), ofFiles])).flat()
  }

  async read({ steps, originNs }: DrillRecord): Promise<Evidence> {
    // The copies resume after a failback.
    const failover = steps.findLast(({ action }) => action === 'failover')
    const failoverMs = failover === undefined ? Infinity : sinceMs(originNs, failover.fromNs)
    const custom = { backup: this.#backup, realBackup: this.realBackup } satisfies RegionEvidence
    return {
      custom,
      realBackupBytes: this.realBackup?.bytes,
      copiedMs: this.#copiesMs.findLast((atMs) => atMs < failoverMs),
      snapshotPauses: this.#pauses.length > 0 ? [...this.#pauses] : undefined,
    }
  }

  async stop(): Promise<void> {
    this.#timer?.stop()
    // A fetch from a region that is lost may hang, but pauses nothing.
    using _turn = await this.#scope.run.steps.quietTime.interrupt()
    await this.#cleanup.disposeAsync()
  }

  /** @throws EnvironmentError if a step has failed on a full disk, which says nothing about the plan */
  async conclude({ interruptions }: LoadOutcome): Promise<void> {
    const steps = [...(this.#backup?.steps ?? []), ...(this.realBackup?.steps ?? [])]
    const failures = [...steps.flatMap(({ failed }) => failed ?? []), ...interruptions]
    if (failures.length === 0 || this.#scope.signal.aborted) return
    const isReported = failures.some((text) => text.includes('No space left on device'))
    if (isReported || (await readFreeBytes(this.#world).catch(() => Infinity)) < minFreeBytes)
      throw new EnvironmentError(
        "Docker's disk is full, so the drill has no result. Free some space (see docker system df)",
      )
  }

  get #steps(): readonly SingleStep[] {
    return this.#scope.run.options.loaded.runbook.backup ?? listDumpSteps(this.#plan)
  }

  get #awaitsService(): boolean {
    return this.#scope.runbook.backup?.length === 0
  }

  get #isPeriodic(): boolean {
    return this.#steps.length + this.#copies.services.length > 0
  }

  /** The transfer must meet an app that is writing. The writes that it saves also bound the age of those that it misses. */
  async #waitForWrites(signal: AbortSignal): Promise<void> {
    const [load] = this.#scope.run.collector.loads
    const poll = async (): Promise<readonly string[]> =>
      load.runbook.load.reads === 1 || load.operations.some(isAcked) ? [] : ['no write was acknowledged']
    await waitUntil(poll, policy.windowMs, signal, undefined, writePollMs)
  }

  #inTurn(work: () => Promise<boolean>): Promise<boolean> {
    // The judge finds out what a transfer that fails has left out.
    const result = this.#latest.then(work).catch(() => false)
    this.#latest = result
    return result
  }

  /** Returns whether region b now has all that was written before. */
  async #transferIfDue(): Promise<boolean> {
    const { steps, collector } = this.#scope.run
    const isTaken = await steps.quietTime.use(async () => {
      const [{ hasStandby }, primary] = await Promise.all([
        readStandbyState(this.#world),
        readPrimaryRegion(this.#world),
      ])
      const isCutOff = steps.faults.some(
        (fault) => isActive(fault) && fault.isolatedAreas.some((area: string) => area === regionA),
      )
      if (!hasStandby || primary !== regionA || isCutOff) return false
      // A team's script may stop a service too.
      using _stops = steps.liveFaults.expectStops(collector.clock)
      if (this.#steps.length > 0) await this.#backUp(unheld)
      await this.#takeSnapshot()
      return true
    })
    if (!isTaken) return false
    const takenMs = this.#pauses.at(-1)?.fromMs
    if ((await this.#fetch('refresh')).length > 0) return false
    if (takenMs !== undefined) this.#copiesMs.push(takenMs)
    return this.#backup?.steps.every(({ failed }) => failed === undefined) ?? true
  }

  async #takeSnapshot(): Promise<void> {
    if (this.#copies.services.length === 0) return
    const { fromNs, toNs } = await this.#copies.takeSnapshot(regionA)
    const { originNs, runbook } = this.#scope
    if (!runbook.case?.isAtRest) this.#pauses.push({ fromMs: sinceMs(originNs, fromNs), toMs: sinceMs(originNs, toNs) })
  }

  #describe(locations: readonly string[], error: unknown): StaleTransfers {
    throwIfInterrupted(this.#scope.signal)
    return locations.map((location) => ({ location, reason: messageOf(error) }))
  }

  async #attempt(locations: readonly string[], work: Promise<void>): Promise<StaleTransfers> {
    return work.then(
      () => [],
      (error: unknown) => this.#describe(locations, error),
    )
  }

  async #fetch(command: 'follow' | 'refresh'): Promise<StaleTransfers> {
    const fetches = [...Map.groupBy(this.#plan.copies, ({ service }) => service)].map(([service, own]) =>
      this.#attempt(own.map(locationOf), this.#copies.fetch(regionB, service, command)),
    )
    return (await Promise.all(fetches)).flat()
  }

  async #catchUp(signal: AbortSignal): Promise<StaleTransfers> {
    const waits = (this.#plan.pattern === 'backup' ? [] : this.#plan.replicated).map((name) =>
      this.#attempt([name], new ReplicatedStore(this.#world, this.#definition, name, signal).catchUp(regionA, regionB)),
    )
    return (await Promise.all(waits)).flat()
  }

  async #runSteps(releasing: Releasing): Promise<readonly TimedStep[]> {
    const { progress, runbook, redact } = this.#scope
    const taken: TimedStep[] = []
    const run = async (): Promise<void> => {
      for (const step of this.#steps) {
        const runStep = () => runTimedStep(this.#scope, step, { variables: this.#scripts?.variablesIn(regionA) })
        const timed = await (runbook.case?.isAtRest
          ? progress.step(`Backup: ${redact(titleOf(step))}`, runStep)
          : runStep())
        taken.push(timed)
        if (timed.failed !== undefined) return
      }
    }
    const services = this.#steps.map(({ exec }) => exec?.in)
    await releasing(services.every((service) => service !== undefined) ? services : 'all', run)
    return taken
  }

  async #backUp(releasing: Releasing): Promise<void> {
    const { progress, runbook, signal } = this.#scope
    const { wallMs: beganMs } = await this.#world.wan.readClocks()
    const waitMs = maxDataAgeMs(this.#plan)
    if (this.#awaitsService)
      await progress.step(`Wait ${formatMs(waitMs)} for your backup service`, () => pause(waitMs, signal))
    const steps = await this.#runSteps(releasing)
    const hasFailed = (taken: readonly TimedStep[]): boolean => taken.some(({ failed }) => failed !== undefined)
    if (this.#backup !== undefined && (hasFailed(this.#backup.steps) || !hasFailed(steps))) return
    if (runbook.backup === undefined || hasFailed(steps)) return void (this.#backup = { steps })
    const inWorld = await measureNewFiles(this.#world, listPlaces(this.#definition), beganMs, signal)
    const onHost = this.#scripts === undefined ? 0 : (await measureFolder(this.#scripts.folder)).bytes
    this.#backup = { steps, bytes: inWorld + onHost }
  }
}
