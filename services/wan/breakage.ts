// How chaos has broken a device of the WAN, if it has. A break ends by itself when its time is over.
import type { BreakState, Ending } from '#protocol/wan.ts'
import { monotonicNs } from '#runtime/clock.ts'
import type { Log } from '#runtime/log.ts'
import { Endings } from './endings.ts'

export class Breakage<How> {
  readonly #device: string
  readonly #log: Log
  readonly #endings = new Endings()
  #broken: { readonly how: How; readonly id: string | undefined } | null = null
  #mending: NodeJS.Timeout | undefined

  /** @param device as the log calls it */
  constructor(device: string, log: Log) {
    this.#device = device
    this.#log = log
  }

  /** Null: the device works. */
  get how(): How | null {
    return this.#broken?.how ?? null
  }

  state(): BreakState & { readonly broken: How | null } {
    const atNs = monotonicNs().toString()
    return { atNs, broken: this.how, brokenBy: this.#broken?.id ?? null, ended: this.#endings.latest() }
  }

  /** In place of the break before. Without `expiresInMs` it lasts until it is mended. */
  break(how: How, id: string | undefined, expiresInMs: number | undefined): void {
    this.#end('replaced')
    this.#broken = { how, id }
    this.#log.info({ id, how, expiresInMs }, `${this.#device} broken`)
    if (expiresInMs !== undefined) this.#expireIn(expiresInMs)
  }

  /** A break with this id ends so long from now; another, or one that has ended, stays as it is. */
  renew(id: string, expiresInMs: number): void {
    if (this.#broken?.id === id && this.#mending !== undefined) this.#expireIn(expiresInMs)
  }

  mend(): void {
    this.#end('removed')
    this.#log.info(`${this.#device} mended`)
  }

  #expireIn(expiresInMs: number): void {
    clearTimeout(this.#mending)
    this.#mending = setTimeout(() => {
      this.#end('expired')
      this.#log.info(`the break of the ${this.#device} expired`)
    }, expiresInMs)
  }

  #end(why: Ending['why']): void {
    clearTimeout(this.#mending)
    this.#mending = undefined
    const id = this.#broken?.id
    this.#broken = null
    if (id !== undefined) this.#endings.note([id], why, monotonicNs())
  }
}
