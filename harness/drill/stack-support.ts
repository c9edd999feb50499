// The optional capabilities of a stack that a drill uses.
import type { StackEvidence } from '#protocol/journal.ts'
import type { Operation } from '#protocol/operation.ts'
import type { ActionSpec, Runbook } from '#protocol/runbook.ts'
import type { Sample } from '#protocol/sample.ts'
import type { Region } from '#protocol/sites.ts'
import type { Topology } from '#protocol/topology.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { Note } from './progress.ts'

export interface OperatorCommand extends Pick<ActionSpec, 'force' | 'outcomes'> {
  readonly kind: ActionSpec['kind']
  /** Null means the home region for a failback, and the best candidate for a failover. */
  readonly to: Region | null
  readonly acceptDataLoss: boolean
  /** Default: every data set that the command would move. */
  readonly dataSet?: string | undefined
}

export interface CommandWatcher {
  /** Cancels the preparation. A command that was already sent is still awaited. */
  readonly signal?: AbortSignal
  /** Receives a message that describes the outcome. */
  report(text: string): void
  /** Called just before the command is sent. */
  onSend?(dataSet: string, to: Region | null): Promise<void>
  /** @param failed the error message, or null on success */
  ended?(dataSet: string, failed: string | null): Promise<void>
}

export interface DrillSupport<T extends Topology = Topology> {
  /** Services besides the clients whose control listeners report their clock and CPU wait. */
  readonly timedServices: readonly string[]
  /** Restores the initial configuration and waits until it is healthy. @throws Error on timeout */
  reset(world: RunningWorld<T>, note: Note, signal: AbortSignal): Promise<void>
  /** Whether a new world also needs `reset`. */
  needsInitialReset(topology: T): boolean
  /** One message for each resource that lacks capacity for the runbook's writes. */
  capacityShortfalls(world: RunningWorld<T>, runbook: Runbook<T>): Promise<readonly string[]>
  /** @throws EnvironmentError if the command is rejected or its outcome is unknown */
  sendCommand(world: RunningWorld<T>, command: OperatorCommand, watcher: CommandWatcher): Promise<void>
  /** Returns the reason why the command would change nothing, or null if it would. */
  explainRedundancy(world: RunningWorld<T>, command: OperatorCommand): Promise<string | null>
}

export interface DataSetSupport {
  /** This data set's part of the load. Default: all of it. */
  loadOf?(runbook: Runbook): Runbook['load']
  /** The highest known epoch and its primary. Required if the stack has epochs. Never rejects. */
  epoch?(): Promise<{ readonly epoch: number; readonly region: Region | null; readonly isActive: boolean } | null>
  /** Whether the current primary accepts writes, and whether any other region does. Never rejects. */
  writability?(): Promise<{ readonly primary: boolean; readonly others: boolean }>
  /** Returns the keys of the `set` writes that these regions can read now. @throws Error if they cannot read */
  findWrites?(regions: readonly Region[], writes: readonly Operation[]): Promise<readonly string[]>
  /** True if `findWrites` may send the service one request for each key. */
  readonly readsKeysSingly?: boolean
  /** More detail than `roles` gives. Never rejects. */
  sampleNodes?(timeoutMs: number): Promise<Sample['nodes']>
  /** Returns a function that reads the transactions discarded since this call. It never rejects. */
  watchExports?(): () => Promise<StackEvidence['exports']>
}
