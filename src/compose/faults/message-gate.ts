// Holds back a worker's outgoing messages by dropping their packets in its pod. TCP retransmits a dropped packet after
// 0.2, 0.6, 1.4 and 3 s, so a message can be released later.
import { z } from 'zod'
import { podsOf, runInEach, tableOf } from '#chaos/proof/pod-rules.ts'
import type { Service, Target } from '#schema/topology/service.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import type { Shape } from './effect-message.ts'
import type { ComposeWorld } from '../health.ts'

export const outgoingMessage = 'oif != lo tcp flags psh ct direction original'
/** The fields of a message's shape. The connection's mark is the length of its previous message. */
const shapeFields = 'ip daddr . ct mark . meta length'
/**
 * The size of a COMMIT with headers and TLS. A longer message is identified by its own length alone, so that its shape
 * recurs sooner.
 */
const maxCommitBytes = 160
const runS = 1
/** How often `runUntil` lets the messages run. This suffices for a single thread whose jobs take several seconds. */
const maxRunsUntilShape = 8
/**
 * How long to wait for TCP to retransmit a released message. Other messages are held meanwhile, and would time out
 * during a longer wait.
 */
const resendWithinS = 1.7
/** The time from a message until its effect is visible. */
const reactionS = 0.25

const countedShape = z.object({
  elem: z.object({
    val: z.object({ concat: z.tuple([z.string(), z.int(), z.int()]) }),
    counter: z.object({ packets: z.int() }),
  }),
})

/**
 * Returns a command that drops every further message and every new connection, but not the resets of closed sockets.
 * Docker kills only the first process of a paused container, and then resumes all of them. The others run until the
 * kernel ends them, which is long enough to handle a closed socket by releasing a lock or returning a job.
 */
export function silence(table: string): string {
  return `nft 'insert rule ${table} output oif != lo ct direction original tcp flags & (syn | psh) != 0 drop'`
}

function elementsOf(listing: string): readonly unknown[] {
  const { nftables } = JSON.parse(listing) as { nftables: { set?: { elem?: unknown[] } }[] }
  return nftables.flatMap(({ set }) => set?.elem ?? [])
}

/**
 * Holds and releases a worker's messages. The rules are in the fault's nftables table, which must exist. See `Stepper`
 * for the actions.
 */
export class MessageGate {
  readonly #world: ComposeWorld
  readonly #table: string
  readonly #pods: readonly Target[]
  /** The pods in which the last `runUntil` met its shape. */
  #holding: readonly Target[] = []

  constructor(world: ComposeWorld, entry: LedgerEntry, workers: readonly Service[]) {
    this.#world = world
    this.#table = tableOf(entry)
    this.#pods = podsOf(workers)
  }

  async close(): Promise<void> {
    const rules = `table ${this.#table} {
      set passed { typeof ${shapeFields}; flags dynamic; }
      set trapped { type inet_service; flags dynamic; }
      set released { type inet_service; flags dynamic; }
      chain admit { update @passed { ${shapeFields} counter }; ct mark set meta length accept; }
      chain gate {}
      chain output {
        ${outgoingMessage} meta length > ${maxCommitBytes} ct mark set 0
        ${outgoingMessage} jump gate
        ${outgoingMessage} drop
      }
    }`
    await runInEach(this.#world, this.#pods, `echo '${rules}' | nft -f -`)
  }

  async run(): Promise<void> {
    await runInEach(this.#world, this.#pods, `${this.#passAll()}; sleep ${runS}; ${this.#holdAll()}`)
  }

  /** Stops holding messages, and resolves once the held ones have been sent. */
  async lift(): Promise<void> {
    await runInEach(this.#world, this.#pods, this.#passAll())
  }

  async runUntil(shape: Shape): Promise<boolean> {
    const wait = `if ${this.#awaitPort('trapped', runS)}; then ${this.#holdAll()}; echo held; fi`
    this.#holding = []
    for (let run = 0; run < maxRunsUntilShape && this.#holding.length === 0; run += 1) {
      const opening = run === 0 ? `${this.#open(trapRules(shape), ['trapped', 'released'])}; ` : ''
      const outputs = await Promise.all(this.#pods.map((pod) => runInEach(this.#world, [pod], opening + wait)))
      this.#holding = this.#pods.filter((_pod, index) => outputs[index]!.includes('held'))
    }
    const others = this.#pods.filter((pod) => !this.#holding.includes(pod))
    await runInEach(this.#world, others, this.#holdAll())
    return this.#holding.length > 0
  }

  async release(shape: Shape): Promise<boolean> {
    const once = 'tcp sport @trapped delete @trapped { tcp sport } add @released { tcp sport }'
    const script = `${this.#open([`${shapeFields} { ${shape} } ${once} jump admit`])}
      if ${this.#awaitPort('released', resendWithinS)}; then echo released; fi
      ${this.#holdAll()}`
    return (await runInEach(this.#world, this.#holding, script)).includes('released')
  }

  async countMessages(): Promise<ReadonlyMap<Shape, number>> {
    const listings = await runInEach(this.#world, this.#pods, `nft -j list set ${this.#table} passed`)
    const counts = new Map<Shape, number>()
    for (const element of listings.flatMap(elementsOf)) {
      const { val, counter } = countedShape.parse(element).elem
      const shape = val.concat.join(' . ')
      counts.set(shape, (counts.get(shape) ?? 0) + counter.packets)
    }
    return counts
  }

  /**
   * Holds only the connections that send this shape. Other messages pass, such as an early acknowledgment of the job.
   */
  async trap(shape: Shape): Promise<void> {
    await runInEach(this.#world, this.#pods, this.#open(trapRules(shape), ['trapped']))
  }

  /** Whether a worker waits for a trapped message, and has sent all others. */
  async hasTrapped(): Promise<boolean> {
    const waiting = (await this.#listTrapped()).flatMap(({ trapped, sockets }) =>
      sockets.filter(({ isWaiting }) => isWaiting).map(({ port }) => trapped.includes(port)),
    )
    return waiting.length > 0 && waiting.every((isTrapped) => isTrapped)
  }

  /** The number of trapped connections that the workers have closed, as they do after a timeout. */
  async countAbandoned(): Promise<number> {
    const abandoned = (await this.#listTrapped()).flatMap(({ trapped, sockets }) =>
      trapped.filter((port) => !sockets.some((socket) => socket.port === port)),
    )
    return abandoned.length
  }

  /** For each pod, the trapped ports and the established connections. */
  #listTrapped() {
    const script = `nft -j list set ${this.#table} trapped; ss -HOtni state established`
    const listings = this.#pods.map(async (pod) => {
      const [set, ...lines] = await runInEach(this.#world, [pod], script)
      const sockets = lines.map((line) => ({
        port: Number(/^\d+ +\d+ +\S+:(\d+) /.exec(line)?.[1]),
        isWaiting: line.includes('notsent'),
      }))
      return { trapped: elementsOf(set!), sockets }
    })
    return Promise.all(listings)
  }

  /** Returns a command that replaces the gate's rules at once. */
  #open(rules: readonly string[], emptiedSets: readonly string[] = []): string {
    const flushes = emptiedSets.map((set) => `flush set ${this.#table} ${set}`)
    const additions = rules.map((rule) => `add rule ${this.#table} gate ${rule}`)
    return `nft '${[`flush chain ${this.#table} gate`, ...flushes, ...additions].join('; ')}'`
  }

  /**
   * Returns a command that lets all messages pass, and waits until the held ones have been sent. A gate that opened
   * only briefly could miss every retransmission, because their intervals double.
   */
  #passAll(): string {
    const untilSent = 'while ss -HOtni state established | grep -q notsent; do sleep 0.1; done'
    return `${this.#open(['jump admit'])}; timeout ${runS * maxRunsUntilShape} sh -c '${untilSent}' || true`
  }

  #holdAll(): string {
    return `${this.#open([])}; sleep ${reactionS}`
  }

  #awaitPort(set: string, withinS: number): string {
    return `timeout ${withinS} sh -c 'until nft list set ${this.#table} ${set} | grep -q elements; do sleep 0.03; done'`
  }
}

/**
 * The rules that hold one shape. A held message grows if the worker writes more to its connection, so they trap the
 * port rather than the shape.
 */
function trapRules(shape: Shape): readonly string[] {
  return [`${shapeFields} { ${shape} } add @trapped { tcp sport }`, 'tcp sport != @trapped jump admit']
}
