// Deep probes of the own region: the app and the derived stores side by side, each with a deadline of its own.
import { connect, type Socket } from 'node:net'
import { Agent, request } from 'undici'
import { type Layout, regionsWith } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, ofStores, stores } from '#protocol/stores.ts'

/** Long beside the period: a busy machine is slow to answer, and a slow app is not a dead one. A refusal is noticed at once. */
const deadlineMs = 1500
const dispatcher = new Agent({ connect: { timeout: deadlineMs }, keepAliveTimeout: 30_000 })

/** Asks one question over a kept connection; any answer within the deadline counts. */
export class SocketProbe {
  readonly #host: string
  readonly #port: number
  readonly #question: Buffer
  #socket: Socket | null = null

  constructor(host: string, port: number, question: Buffer) {
    this.#host = host
    this.#port = port
    this.#question = question
  }

  async ask(): Promise<boolean> {
    const socket = this.#socket ?? connect(this.#port, this.#host)
    this.#socket = null
    const answered = await new Promise<boolean>((resolve) => {
      const timer = setTimeout(() => resolve(false), deadlineMs)
      const end = (alive: boolean) => (): void => {
        clearTimeout(timer)
        resolve(alive)
      }
      socket.removeAllListeners()
      socket.once('data', end(true)).once('error', end(false)).once('close', end(false))
      socket.write(this.#question)
    })
    socket.removeAllListeners()
    socket.on('error', () => undefined)
    if (answered) this.#socket = socket
    else socket.destroy()
    return answered
  }

  close(): void {
    this.#socket?.destroy()
  }
}

/** Through its gate, which asks it. */
async function appAlive(region: Region, port: number): Promise<boolean> {
  try {
    const response = await request(`http://gate.${region}:${port}/livez`, {
      dispatcher,
      signal: AbortSignal.timeout(deadlineMs),
    })
    await response.body.dump()
    return response.statusCode === 200
  } catch {
    return false
  }
}

export interface LocalProbes {
  ask(): Promise<Readonly<Record<'app' | DerivedStore, boolean>>>
  close(): void
}

/** Of a site that only votes on the data set. */
export const nothingToProbe: LocalProbes = {
  ask: () => Promise.resolve({ app: false, ...ofStores(derivedStores, () => false) }),
  close: () => undefined,
}

/** @param appPort of the data set's gate */
export function createLocalProbes(layout: Layout, region: Region, appPort: number): LocalProbes {
  const probes = ofStores(
    derivedStores,
    (store) =>
      new SocketProbe(
        `${store}.${region}`,
        stores[store].probe.port,
        Buffer.from(stores[store].probe.question, 'latin1'),
      ),
  )
  return {
    async ask() {
      const [app, ...alive] = await Promise.all([
        appAlive(region, appPort),
        ...derivedStores.map((store) =>
          regionsWith(layout, store).includes(region) ? probes[store].ask() : Promise.resolve(false),
        ),
      ])
      return { app, ...ofStores(derivedStores, (store) => alive[derivedStores.indexOf(store)] === true) }
    },
    close() {
      for (const store of derivedStores) probes[store].close()
    },
  }
}
