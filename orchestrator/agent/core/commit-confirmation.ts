// Controls whether the primary of a two-node cluster commits alone or waits for its standby (contributing/safety.md#two-regions).
import type { Region } from '#schema/topology/sites.ts'
import { type CommitMode, isPair } from '#services/shared/reference/topology.ts'
import { createCommandCaller } from '#services/shared/procedure.ts'
import { type ConfirmCommand, decideConfirm, type NodeView } from './decisions.ts'
import type { NodeCommands, NodePorts, Steps, StopController, StopSignal } from './node-commands.ts'
import { Refused } from './refused.ts'

export class CommitConfirmation<Signal extends StopSignal> {
  readonly #ports: Pick<NodePorts<Signal>, 'newStop' | 'decided'> & { readonly regions: readonly Region[] }
  readonly #io = createCommandCaller<NodeCommands<Signal>>()
  /** Abort to stop committing alone. Null while commits wait for the standby. */
  #alone: StopController<Signal> | null = null
  /** Sequence number of the last confirm command in the current epoch. */
  #turn = 0

  constructor(ports: Pick<NodePorts<Signal>, 'newStop' | 'decided' | 'regions'>) {
    this.#ports = ports
  }

  /** In a two-node cluster, the primary starts each epoch committing alone. */
  *begin(epoch: number, commit: CommitMode): Steps<Signal, void> {
    if (!isPair(this.#ports.regions, commit)) return
    this.#alone = this.#ports.newStop()
    yield* this.#io('confirmItself', epoch, this.#alone.signal)
  }

  /** Call when the epoch ends on this node. */
  end(reason: Error): void {
    this.#alone?.abort(reason)
    this.#alone = null
    this.#turn = 0
  }

  /** Applies a confirm command. The caller must have the command lock. @throws Refused */
  *take(command: ConfirmCommand, view: NodeView, signal: Signal): Steps<Signal, void> {
    const decision = decideConfirm(view, command, this.#turn)
    this.#ports.decided('confirm', decision.kind)
    if (decision.kind === 'refuse') throw new Refused(view.persisted.promised, decision.reason)
    this.#turn = command.turn
    this.#alone?.abort(new Error('superseded by a newer command'))
    this.#alone = command.alone ? this.#ports.newStop() : null
    if (!command.alone) yield* this.#io('awaitOthersOnly', command.epoch, signal)
  }

  /**
   * Waits until the node commits alone, or until the standby has confirmed a commit and thus all earlier WAL.
   * Runs outside the command lock, so that a hung Postgres cannot block a promise.
   * @throws Refused if a newer command arrived in the meantime
   */
  *settle({ epoch, turn, alone }: ConfirmCommand, signal: Signal): Steps<Signal, void> {
    if (!alone) yield* this.#io('commitEpoch', epoch, signal)
    else if (this.#alone !== null) yield* this.#io('confirmItself', epoch, this.#alone.signal)
    if ((this.#alone !== null) !== alone || this.#turn !== turn)
      throw new Refused(epoch, `confirm command ${turn} was superseded; the current one is ${this.#turn}`)
  }
}
