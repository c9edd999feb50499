// Holds back a worker's messages in its pod. The kernel sends a dropped one again after 0.2, 0.6, 1.4 and 3 s.
import { z } from 'zod'
import { podsOf, runInEach, tableOf } from '#stacks/plugin.ts'
import { type Service, type Target, targetName } from '#schema/topology/service.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import type { HeldMessage, Stepper } from './effect-message.ts'
import type { ComposeWorld } from './health.ts'

export const outgoingMessage = 'oif != lo tcp flags psh ct direction original'
/** The connection's mark is the length of its previous message. */
const shapeFields = 'ip daddr . ct mark . meta length'
const resendWithinS = 3.5
/** From a message until its effect is visible, and the worker has sent its next one. */
const reactionS = 0.25

const heldElement = z.object({ concat: z.tuple([z.int(), z.string(), z.int(), z.int()]) })

function elementsOf(listing: string): readonly unknown[] {
  const { nftables } = JSON.parse(listing) as { nftables: { set?: { elem?: unknown[] } }[] }
  return nftables.flatMap(({ set }) => set?.elem ?? [])
}

/** A held message grows if the worker writes more to its connection, so the longest attempt of each port counts. */
function parseHeld(pod: string, listing: string): readonly HeldMessage[] {
  const attempts = elementsOf(listing).map((element) => heldElement.parse(element).concat)
  const ascending = attempts.toSorted((left, right) => left[3] - right[3])
  const byPort = new Map(ascending.map(([port, ...shape]) => [port, { pod, port, shape: shape.join(' . ') }]))
  return [...byPort.values()]
}

const waitWhile = (condition: string): string =>
  `timeout ${resendWithinS} sh -c 'while ${condition}; do sleep 0.03; done' || true`

const portsIn = (pod: Target, messages: readonly HeldMessage[]): readonly number[] =>
  messages.filter((message) => message.pod === targetName(pod)).map(({ port }) => port)

/** Its rules are in the fault's table, which must exist. */
export class MessageGate implements Pick<Stepper, 'step'> {
  readonly #world: ComposeWorld
  readonly #table: string
  readonly #pods: readonly Target[]
  #held: readonly HeldMessage[] = []

  constructor(world: ComposeWorld, entry: LedgerEntry, workers: readonly Service[]) {
    this.#world = world
    this.#table = tableOf(entry)
    this.#pods = podsOf(workers)
  }

  async close(): Promise<void> {
    const rules = `table ${this.#table} {
      set ports { type inet_service; flags dynamic; }
      set shapes { typeof ${shapeFields}; }
      set held { typeof tcp sport . ${shapeFields}; flags dynamic; }
      chain gate {
        tcp sport @ports delete @ports { tcp sport } ct mark set meta length accept
        ${shapeFields} @shapes ct mark set meta length accept
        meta l4proto tcp add @held { tcp sport . ${shapeFields} }
        drop
      }
      chain output { ${outgoingMessage} jump gate; }
    }`
    await runInEach(this.#world, this.#pods, `echo '${rules}' | nft -f -`)
  }

  async step(messages: readonly HeldMessage[], shapes: readonly string[]) {
    const results = await Promise.all(this.#pods.map((pod) => this.#stepIn(pod, messages, shapes)))
    const attempts = results.flatMap((result) => result.attempts)
    const isSuperseded = (old: HeldMessage): boolean =>
      [...messages, ...attempts].some(({ pod, port }) => pod === old.pod && port === old.port)
    this.#held = [...attempts, ...this.#held.filter((message) => !isSuperseded(message))]
    return { passed: results.flatMap(({ passed }) => passed), held: this.#held }
  }

  /**
   * Lets all other connections send what was held, such as an early acknowledgment.
   * Returns false if the worker has given up on these messages meanwhile.
   */
  async holdOnly(messages: readonly HeldMessage[]): Promise<boolean> {
    const sockets = this.#pods.map((pod) => {
      const ports = portsIn(pod, messages)
      const rules = ports.map((port) => `add rule ${this.#table} gate tcp sport ${port} drop`)
      const lists = ports.map((port) => `ss -HOtn state established sport = :${port}`)
      const change = `nft '${[`flush chain ${this.#table} gate`, ...rules].join('; ')}'`
      const others = ports.map((port) => `sport != :${port}`).join(' and ')
      const catchUp = waitWhile(`ss -HOtni state established ${others} | grep -q notsent`)
      return runInEach(this.#world, [pod], [change, catchUp, ...lists].join('\n'))
    })
    return (await Promise.all(sockets)).flat().length > 0
  }

  async #stepIn(pod: Target, messages: readonly HeldMessage[], shapes: readonly string[]) {
    const table = this.#table
    const add = (set: string, elements: readonly unknown[]): string =>
      elements.length === 0 ? '' : `add element ${table} ${set} { ${elements.join()} };`
    const script = `nft 'flush set ${table} held; ${add('ports', portsIn(pod, messages))} ${add('shapes', shapes)}'
      ${waitWhile(`nft list set ${table} ports | grep -q elements`)}
      nft -j list set ${table} ports
      nft 'flush set ${table} ports; flush set ${table} shapes'
      sleep ${reactionS}
      nft -j list set ${table} held`
    const [unused, held] = await runInEach(this.#world, [pod], script)
    const name = targetName(pod)
    const passed = messages.filter((message) => message.pod === name && !elementsOf(unused!).includes(message.port))
    return { passed, attempts: parseHeld(name, held!) }
  }
}
