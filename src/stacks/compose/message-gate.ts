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
/** With headers and TLS. A longer message is known by its own length, so that its shape recurs sooner. */
const maxCommitBytes = 160
/** Waiting longer for an old message would hold the new ones beyond their timeouts. */
const resendWithinS = 1.7
/** A pool grows under a backlog, and a stepped handshake would outlast its connect timeout. */
const handshake = { withinS: 3, takesS: 0.15 }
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
      set young { type inet_service; flags dynamic, timeout; timeout ${handshake.withinS}s; }
      chain free {}
      chain gate {
        meta length > ${maxCommitBytes} ct mark set 0
        tcp sport @ports delete @ports { tcp sport } ct mark set meta length accept
        jump free
        meta l4proto tcp add @held { tcp sport . ${shapeFields} }
        drop
      }
      chain output {
        tcp flags == syn add @young { tcp sport }
        ${outgoingMessage} jump gate
      }
    }`
    await runInEach(this.#world, this.#pods, `echo '${rules}' | nft -f -`)
  }

  async step(messages: readonly HeldMessage[], shapes?: readonly string[]) {
    const results = await Promise.all(this.#pods.map((pod) => this.#stepIn(pod, messages, shapes)))
    this.#held = results.flatMap(({ held }) => held)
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

  async #stepIn(pod: Target, messages: readonly HeldMessage[], shapes: readonly string[] | undefined) {
    const table = this.#table
    const add = (set: string, elements: readonly unknown[]): string =>
      elements.length === 0 ? '' : `add element ${table} ${set} { ${elements.join()} };`
    const free = [`${shapeFields} @shapes`, 'tcp sport @young']
      .map((match) => `add rule ${table} free ${match} ct mark set meta length accept;`)
      .join(' ')
    const opening = shapes === undefined ? '' : `${add('shapes', shapes)} ${free}`
    const script = `nft 'flush set ${table} held; ${add('ports', portsIn(pod, messages))} ${opening}'
      ${waitWhile(`nft list set ${table} ports | grep -q elements`)}
      sleep ${shapes === undefined ? 0 : handshake.takesS}
      nft -j list set ${table} ports
      nft 'flush set ${table} ports; flush set ${table} shapes; flush chain ${table} free'
      sleep ${reactionS}
      nft -j list set ${table} held
      ss -HOtn state established`
    const [unused, attempts, ...sockets] = await runInEach(this.#world, [pod], script)
    const name = targetName(pod)
    const passed = messages.filter((message) => message.pod === name && !elementsOf(unused!).includes(message.port))
    const latest = parseHeld(name, attempts!)
    const earlier = this.#held.filter(
      (old) => old.pod === name && !passed.includes(old) && !latest.some(({ port }) => port === old.port),
    )
    const unsentPorts = sockets.map((socket) => Number(/^\d+ +[1-9]\d* +\S+:(\d+)/.exec(socket)?.[1]))
    return { passed, held: [...latest, ...earlier].filter(({ port }) => unsentPorts.includes(port)) }
  }
}
