// The fault currently injected into a WAN device (the fence device or the provisioner). It expires automatically.
import type { EndedFault } from '#schema/world/wan.ts'
import { monotonicNs } from '#util/clock.ts'
import type { Log } from '#util/log.ts'
import { EndedFaults } from '#containers/wan/ended-faults.ts'
import type { DeviceFaultState } from '#services/shared/reference/device-fault.ts'

export class DeviceFault<Mode> {
  readonly #device: string
  readonly #log: Log
  readonly #ended = new EndedFaults()
  #broken: { readonly failure: Mode; readonly id: string | undefined } | null = null
  #expiryTimer: NodeJS.Timeout | undefined

  /** @param device name used in log messages */
  constructor(device: string, log: Log) {
    this.#device = device
    this.#log = log
  }

  /** The active failure mode; null if the device is healthy. */
  get failure(): Mode | null {
    return this.#broken?.failure ?? null
  }

  state(): DeviceFaultState & { readonly broken: Mode | null } {
    const atNs = monotonicNs().toString()
    return { atNs, broken: this.failure, brokenBy: this.#broken?.id ?? null, ended: this.#ended.latest() }
  }

  /** Injects a fault, replacing any previous one. Without `expiresInMs`, it lasts until it is healed. */
  break(failure: Mode, id: string | undefined, expiresInMs: number | undefined): void {
    this.#end('replaced')
    this.#broken = { failure, id }
    this.#log.info({ id, failure, expiresInMs }, `${this.#device} broken`)
    if (expiresInMs !== undefined) this.#expireIn(expiresInMs)
  }

  /** Resets the expiry timer if the active fault has this ID and an expiry. */
  renew(id: string, expiresInMs: number): void {
    if (this.#broken?.id === id && this.#expiryTimer !== undefined) this.#expireIn(expiresInMs)
  }

  heal(): void {
    this.#end('removed')
    this.#log.info(`${this.#device} healed`)
  }

  #expireIn(expiresInMs: number): void {
    clearTimeout(this.#expiryTimer)
    this.#expiryTimer = setTimeout(() => {
      this.#end('expired')
      this.#log.info(`${this.#device} fault expired`)
    }, expiresInMs)
  }

  #end(why: EndedFault['why']): void {
    clearTimeout(this.#expiryTimer)
    this.#expiryTimer = undefined
    const id = this.#broken?.id
    this.#broken = null
    if (id !== undefined) this.#ended.note([id], why, monotonicNs())
  }
}
