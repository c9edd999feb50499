// Model of a client area: a load balancer that health-checks the gates, and clients that write through it.
import type { WriteResponse } from '#services/gate/core/gate-commands.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { SeededRandom } from '#util/random.ts'
import { call } from '../calls.ts'
import type { InvariantChecker } from '../invariants.ts'
import type { Network } from '../network.ts'
import { Process } from '../process.ts'
import type { Timeline } from '../timeline.ts'
import type { Gate } from './gate.ts'

export interface AreaPorts {
  readonly regions: readonly Region[]
  /** Initial write target, used until a health check succeeds. */
  readonly home: Region
  readonly site: number
  readonly name: string
  readonly writeEveryMs: number
  readonly network: Network
  readonly timeline: Timeline
  readonly random: SeededRandom
  readonly checker: InvariantChecker
  readonly gates: () => readonly Gate[]
}

const checkEveryMs = 500
const checkTimeoutMs = 1000
const writeTimeoutMs = 3000
const maxTries = 3
const retryMeanMs = 800

export class Area {
  readonly process: Process
  readonly #ports: AreaPorts
  readonly #ready = new Set<Region>()
  #target: Region
  #count = 0
  isWriting = true
  unknown = 0
  failed = 0

  constructor(ports: AreaPorts) {
    this.#ports = ports
    this.#target = ports.home
    this.process = new Process(ports.site, ports.name, ports.timeline, ports.random)
  }

  boot(): void {
    const { random, regions, writeEveryMs } = this.#ports
    for (const region of regions) this.process.every(checkEveryMs, () => this.#check(region))
    const write = (): void => {
      if (this.isWriting) this.#begin()
      this.process.after(random.exponential(writeEveryMs), write)
    }
    this.process.after(random.exponential(writeEveryMs), write)
  }

  /** Call when a region's gate announces that it is ready. */
  receive(region: Region): void {
    this.#note(region, true)
  }

  #gate(region: Region): Gate {
    return this.#ports.gates()[this.#ports.regions.indexOf(region)] as Gate
  }

  #check(region: Region): void {
    const gate = this.#gate(region)
    call<boolean>({
      network: this.#ports.network,
      from: this.process,
      to: gate.process,
      kind: 'app',
      timeoutMs: checkTimeoutMs,
      serve: (answer) => answer(gate.isReady),
      done: (isReady) => this.#note(region, isReady === true),
    })
  }

  /** Keeps the current target if no region is ready. */
  #note(region: Region, isReady: boolean): void {
    if (isReady) this.#ready.add(region)
    else this.#ready.delete(region)
    if (isReady && !this.#ready.has(this.#target)) this.#target = region
    else if (!this.#ready.has(this.#target)) this.#target = [...this.#ready][0] ?? this.#target
  }

  #begin(): void {
    this.#count += 1
    this.#write(`${this.#ports.name}-${this.#count}`, 1)
  }

  /** Half of the unacknowledged writes are retried with the same idempotency key. */
  #write(key: string, tries: number): void {
    const { random, checker, network } = this.#ports
    const gate = this.#gate(this.#target)
    const sentMs = this.process.now
    call<WriteResponse>({
      network,
      from: this.process,
      to: gate.process,
      kind: 'app',
      timeoutMs: writeTimeoutMs,
      serve: (answer) => gate.write(key, 0, answer),
      done: (answer) => {
        const body = answer?.body
        if (body !== undefined && 'epoch' in body) {
          checker.acked({ key, epoch: body.epoch, sentMs, ackedMs: this.process.now })
          return
        }
        if (body?.outcome === 'failed') this.failed += 1
        else this.unknown += 1
        if (tries < maxTries && random.withProbability(0.5))
          this.process.after(random.exponential(retryMeanMs), () => this.#write(key, tries + 1))
      },
    })
  }
}
