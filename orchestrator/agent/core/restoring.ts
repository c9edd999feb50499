// Restores a node without data from backups when there is no primary to copy (contributing/safety.md#restoring-a-node).
import type { RestoreRequest } from '#services/shared/reference/agent.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import { createCommandCaller } from '#services/shared/procedure.ts'
import { type PersistedState, type NodeView, quorumStandbys, type RefuseDecision } from './decisions.ts'
import type { NodeCommands, NodePorts, Steps, StopSignal } from './node-commands.ts'
import { Refused } from './refused.ts'

/** `adopt`: promise the command's epoch first. `whole`: the node already has data, which must not be replaced. */
export type RestoreDecision = RefuseDecision | { kind: 'adopt' | 'whole' | 'restore' }

/** An incomplete copy is safe to replace: it is unusable, and the node's divergent WAL was exported before it started. */
const hasData = ({ empty, incomplete }: PersistedState): boolean => !empty && incomplete === null

export function decideRestore(
  { persisted, role }: NodeView,
  command: RestoreRequest,
  commit: CommitMode,
): RestoreDecision {
  const refuse = (reason: string): RefuseDecision => ({ kind: 'refuse', reason })
  if (commit === 'quorum' && !command.isRequested)
    return refuse('an automatic restore requires commit: async, because a backup may lack quorum-confirmed writes')
  if (command.epoch < persisted.promised)
    return refuse(`epoch ${command.epoch} is below the promised epoch ${persisted.promised}`)
  if (command.disk !== persisted.disk)
    return refuse(`the command is for disk ${command.disk}; the current disk is ${persisted.disk}`)
  if (hasData(persisted) || persisted.restoredIn === command.epoch) return { kind: 'whole' }
  if (command.epoch > persisted.promised) return { kind: 'adopt' }
  return role.kind === 'none' ? { kind: 'restore' } : refuse(`the node is ${role.kind} in epoch ${role.epoch}`)
}

/** The parts of `NodeSteps` that a restore uses. */
export interface RestoredNode<Signal extends StopSignal> {
  view(): NodeView
  raise(epoch: number): Steps<Signal, void>
  persist(change: Partial<PersistedState>): Steps<Signal, void>
  forgetEnd(): void
  /** Aborted by the next promise. */
  background(): Signal
}

export class NodeRestore<Signal extends StopSignal> {
  readonly #ports: NodePorts<Signal>
  readonly #node: RestoredNode<Signal>
  readonly #io = createCommandCaller<NodeCommands<Signal>>()
  isUnderWay = false
  /** Error of the last restore. Cleared once it has been reported. */
  #failure: Error | null = null

  constructor(ports: NodePorts<Signal>, node: RestoredNode<Signal>) {
    this.#ports = ports
    this.#node = node
  }

  /** Starts or polls a restore under the command lock. @returns whether the node has data @throws Refused */
  *take(command: RestoreRequest, commit: CommitMode): Steps<Signal, boolean> {
    const node = this.#node
    const decision = decideRestore(node.view(), command, commit)
    this.#ports.decided('restore', decision.kind)
    if (decision.kind === 'refuse') throw new Refused(node.view().persisted.promised, decision.reason)
    if (decision.kind === 'whole') return true
    if (decision.kind === 'adopt') yield* node.raise(command.epoch)
    const { persisted } = node.view()
    if (hasData(persisted) || this.isUnderWay) return hasData(persisted)
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) throw new Refused(persisted.promised, failure.message)
    yield* node.persist({ incomplete: { epoch: command.epoch, primary: this.#ports.region } })
    // The restored cluster's WAL ends at a different LSN.
    node.forgetEnd()
    this.isUnderWay = true
    this.#ports.begin(this.#fromBackup(command, commit, node.background()))
    return false
  }

  *#fromBackup({ epoch, isRequested }: RestoreRequest, commit: CommitMode, signal: Signal): Steps<Signal, void> {
    try {
      yield* this.#io('stop', 'immediate')
      const history = yield* this.#io('restoreBackup', signal)
      const standbys = commit === 'quorum' ? quorumStandbys(this.#ports.regions, this.#ports.region, 0) : ''
      yield* this.#io('configure', commit, standbys, null, null)
      yield* this.#io('start')
      yield* this.#io('ready', () => false, signal)
      // The backup may lack commits that the lost disk confirmed, so the node must not count towards a majority.
      const empty = isRequested
      // Reset `begun`: the backup may lack writes that this node made as primary.
      yield* this.#node.persist({ incomplete: null, empty, history, begun: 0, ahead: null, restoredIn: epoch })
      this.#ports.note('agent-restored', epoch, 'restored from a backup; replaying the remaining archived WAL')
    } catch (error) {
      this.#failure = signal.aborted ? null : (error as Error)
      yield* this.#io('stop', 'immediate')
    }
    this.isUnderWay = false
    this.#ports.changed()
    this.#ports.wake()
  }
}
