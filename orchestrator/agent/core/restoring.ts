// A node without data is made from the backups of its region, where no primary is left to copy (docs/decisions/015).
import type { RestoreOrder } from '#protocol/backups.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { asks } from '#runtime/procedure.ts'
import type { Kept, NodeView, Refuse } from './decisions.ts'
import type { NodeCommands, NodePorts, Steps, StopSignal } from './node-commands.ts'
import { Refused } from './refused.ts'

/** `adopt`: raise the promise to the order's epoch first. `whole`: the node has data of its own, which nothing may replace. */
export type RestoreDecision = Refuse | { kind: 'adopt' | 'whole' | 'restore' }

/** What a broken-off copy has left is of no use without its source; what the node itself had was exported before that copy. */
const hasData = ({ empty, incomplete }: Kept): boolean => !empty && incomplete === null

export function decideRestore({ kept, duty }: NodeView, order: RestoreOrder, commit: CommitMode): RestoreDecision {
  const refuse = (reason: string): Refuse => ({ kind: 'refuse', reason })
  if (commit === 'quorum') return refuse('a backup may lack what a quorum has confirmed: it needs commit: async')
  if (order.epoch < kept.promised) return refuse(`expected epoch ${kept.promised} or above, saw ${order.epoch}`)
  if (order.disk !== kept.disk) return refuse(`expected an order for disk ${kept.disk}, saw one for ${order.disk}`)
  if (hasData(kept)) return { kind: 'whole' }
  if (order.epoch > kept.promised) return { kind: 'adopt' }
  return duty.kind === 'none' ? { kind: 'restore' } : refuse(`the node is ${duty.kind} in epoch ${duty.epoch}`)
}

/** What it needs of the node's other steps. */
export interface RestoredNode<Signal extends StopSignal> {
  view(): NodeView
  raise(epoch: number): Steps<Signal, void>
  keep(change: Partial<Kept>): Steps<Signal, void>
  forgetEnd(): void
  /** Aborted by the next promise. */
  background(): Signal
}

export class Restoring<Signal extends StopSignal> {
  readonly #ports: NodePorts<Signal>
  readonly #node: RestoredNode<Signal>
  readonly #ask = asks<NodeCommands<Signal>>()
  isUnderWay = false
  /** Of the last one, until it is told. */
  #failure: Error | null = null

  constructor(ports: NodePorts<Signal>, node: RestoredNode<Signal>) {
    this.#ports = ports
    this.#node = node
  }

  /** In turn. @returns whether the node has data by now @throws Refused */
  *take(order: RestoreOrder, commit: CommitMode): Steps<Signal, boolean> {
    const node = this.#node
    const decision = decideRestore(node.view(), order, commit)
    this.#ports.decided('restore', decision.kind)
    if (decision.kind === 'refuse') throw new Refused(node.view().kept.promised, decision.reason)
    if (decision.kind === 'adopt') yield* node.raise(order.epoch)
    const { kept } = node.view()
    if (hasData(kept) || this.isUnderWay) return hasData(kept)
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) throw new Refused(kept.promised, failure.message)
    yield* node.keep({ incomplete: { epoch: order.epoch, primary: this.#ports.region } })
    // The end of the empty cluster's WAL is not that of the restored one.
    node.forgetEnd()
    this.isUnderWay = true
    this.#ports.begin(this.#fromBackup(order.epoch, node.background()))
    return false
  }

  *#fromBackup(epoch: number, signal: Signal): Steps<Signal, void> {
    try {
      yield* this.#ask('stop', 'immediate')
      const history = yield* this.#ask('restoreBackup', signal)
      yield* this.#ask('configure', 'async', '', null, null)
      yield* this.#ask('start')
      yield* this.#ask('ready', () => false, signal)
      // A backup may lack what the node wrote in an epoch of its own.
      yield* this.#node.keep({ incomplete: null, empty: false, history, begun: 0, ahead: null })
      this.#ports.note('agent-restored', epoch, 'consistent by its backup, and replays the rest of the archive')
    } catch (error) {
      this.#failure = signal.aborted ? null : (error as Error)
      yield* this.#ask('stop', 'immediate')
    }
    this.isUnderWay = false
    this.#ports.changed()
    this.#ports.wake()
  }
}
