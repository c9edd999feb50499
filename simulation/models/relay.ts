// The relay in the app's process: the steps that ship (services/gate/core/relay-steps.ts), between a modelled Postgres and a modelled Kafka.
import type { Confirmations } from '#services/gate/core/confirmations.ts'
import { type OutboxLook, type Place, type RelayCommands, RelaySteps } from '#services/gate/core/relay-steps.ts'
import type { PositionsReply } from '#protocol/bus.ts'
import { eventHeaders } from '#protocol/order.ts'
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import { call } from '../calls.ts'
import { type Ending, simulate, type Simulated } from '../carry-out.ts'
import type { Checker } from '../invariants.ts'
import type { Network } from '../network.ts'
import type { Process } from '../process.ts'
import type { Agent } from './agent.ts'
import type { Bridge } from './bridge.ts'
import type { Kafka, KafkaEvent } from './kafka.ts'

export interface RelayPorts {
  readonly regions: readonly Region[]
  readonly region: Region
  readonly commit: CommitMode
  readonly network: Network
  readonly process: Process
  readonly agent: Agent
  readonly checker: Checker
  readonly bridges: () => readonly Bridge[]
  /** The epoch of the permit that is valid now, while the door is open; null: keep still. */
  readonly permittedEpoch: () => number | null
}

interface Row {
  readonly seq: string
  readonly key: string
}

/** Nothing wakes the relay here: it looks by itself as often. */
const lookMs = 300

export class Relay {
  readonly #ports: RelayPorts
  readonly #commands: Simulated<RelayCommands<Row>>
  /** By their numbers, of the rows that were sent. */
  #keys = new Map<string, string>()
  /** Of the Kafka that it is connected to: the connection ends with it. */
  #topicId = ''

  constructor(ports: RelayPorts) {
    this.#ports = ports
    this.#commands = this.#simulated()
  }

  get process(): Process {
    return this.#ports.process
  }

  boot(): void {
    const { process, region, regions, commit, permittedEpoch } = this.#ports
    this.#keys = new Map()
    const steps = new RelaySteps<Row>({
      region,
      others: regions.filter((each) => each !== region),
      commit,
      nowMs: () => process.now,
      isStopped: () => false,
      permittedEpoch,
      askPositions: (confirmations) => this.#askPositions(confirmations),
      close: () => {},
      interrupted: () => {},
    })
    simulate(steps.run(), this.#commands, () => {})
  }

  #simulated(): Simulated<RelayCommands<Row>> {
    const { process, agent } = this.#ports
    const { postgres } = agent
    const kafka = (): Kafka => this.#bridge(this.#ports.region).kafka
    const pause = (end: Ending<void>, ms: number): void => process.after(ms, end)
    return {
      openKafka: (end) => {
        this.#topicId = kafka().topicId
        this.#near(() => this.#topicId)(end)
      },
      areKept: this.#near((places) =>
        [...places.values()].every(({ offset, eventId }) => kafka().partitions[0]?.[offset]?.id === eventId),
      ),
      openOutbox: this.#near(() => {}),
      look: this.#near((settled, without) => this.#look(settled, without)),
      isConfirmed: this.#near((flushed) => postgres.confirmedLsn() >= Number(flushed)),
      produce: this.#near((rows, epoch) => this.#produce(rows, epoch)),
      topicId: this.#near(() => kafka().topicId),
      beginDeletion: this.#near(() => {}),
      endDeletion: this.#near((seqs, epoch) => this.#delete(seqs, epoch)),
      idle: (end, ms) => pause(end, Math.min(ms, lookMs)),
      pause,
    }
  }

  /** Both ends are in the region: an answer takes no time, and who is not there fails at once. */
  #near<Args extends readonly unknown[], Result>(work: (...args: Args) => Result) {
    return (end: Ending<Result>, ...args: Args): void => {
      const { agent, region } = this.#ports
      const isPrimary = agent.process.isAtWork && agent.postgres.isUp && agent.postgres.role === 'primary'
      const { kafka, process } = this.#bridge(region)
      if (isPrimary && process.isAtWork && kafka.topicId === this.#topicId) end(work(...args))
      else end.failed(new Error('Postgres or Kafka does not answer'))
    }
  }

  #bridge(region: Region): Bridge {
    return this.#ports.bridges()[this.#ports.regions.indexOf(region)] as Bridge
  }

  #look(settled: bigint, without: readonly bigint[]): OutboxLook<Row> {
    const { outbox, openIds, lastId, flushedLsn, seenEpoch } = this.#ports.agent.postgres
    const from = Number(settled)
    const rows: Row[] = []
    for (const [key, seq] of outbox)
      if (seq > from && !without.includes(BigInt(seq))) rows.push({ key, seq: String(seq) })
    rows.sort((left, right) => Number(left.seq) - Number(right.seq))
    const above = lastId + 1
    const xmin = BigInt(Math.min(above, ...openIds))
    return { epoch: seenEpoch.epoch, rows, xmin, xmax: BigInt(above), flushed: String(flushedLsn) }
  }

  #produce(rows: readonly Row[], epoch: number): ReadonlyMap<number, Place> {
    const { checker, region } = this.#ports
    const offset = this.#bridge(region).kafka.append(
      0,
      rows.map(({ key }) => this.#event(key, epoch)),
    )
    for (const { key, seq } of rows) {
      this.#keys.set(seq, key)
      checker.eventSent(key, epoch)
    }
    return new Map([[0, { offset, eventId: rows.at(-1)?.key ?? '' }]])
  }

  #delete(seqs: readonly string[], epoch: number): void {
    const { postgres } = this.#ports.agent
    if (seqs.length === 0 || postgres.seenEpoch.epoch !== epoch) return
    const keys = seqs.map((seq) => this.#keys.get(seq) ?? '')
    postgres.commitLocally(postgres.insert('done', keys, epoch))
  }

  #event(id: string, epoch: number): Omit<KafkaEvent, 'offset'> {
    const headers = {
      [eventHeaders.id]: id,
      [eventHeaders.origin]: this.#ports.region,
      [eventHeaders.epoch]: String(epoch),
    }
    return { id, epoch, headers }
  }

  #askPositions(confirmations: Confirmations): void {
    const { network, process, region, regions } = this.#ports
    for (const other of regions) {
      if (other === region) continue
      const bridge = this.#bridge(other)
      call<PositionsReply>({
        network,
        from: process,
        to: bridge.process,
        kind: 'kafka',
        timeoutMs: 1500,
        serve: (answer) => answer(bridge.positions()),
        done: (reply) => {
          if (reply !== null) confirmations.received(reply)
        },
      })
    }
  }
}
