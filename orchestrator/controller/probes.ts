// Deep probes of the own region: the app and the derived stores side by side, each with a deadline of its own.
import { connect, type Socket } from 'node:net'
import { type Layout, regionsWith } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { type DerivedStore, derivedStores, ofStores, stores } from '#protocol/stores.ts'
import { attempt, createConnections } from '#runtime/attempt.ts'
import { onBeat } from '#runtime/beat.ts'

/** Long beside the period: a busy machine is slow to answer, and a slow app is not a dead one. A refusal is noticed at once. */
const deadlineMs = 1500
/** No failover depends on the derived stores. */
const storeIntervalMs = 4000
const connections = createConnections()

/** Asks one question over a kept connection; any answer within the deadline counts. */
class SocketProbe {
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
}

type StoresAlive = Readonly<Record<DerivedStore, boolean>>

/** Probes the region's derived stores, which all data sets share. @returns an object that always holds the latest results */
export function watchStores(layout: Layout, region: Region): StoresAlive {
  const alive: Record<DerivedStore, boolean> = ofStores(derivedStores, () => false)
  for (const store of derivedStores.filter((each) => regionsWith(layout, each).includes(region))) {
    const { port, question } = stores[store].probe
    const probe = new SocketProbe(`${store}.${region}`, port, Buffer.from(question, 'latin1'))
    onBeat(({ isDue }) => {
      if (isDue(storeIntervalMs)) void probe.ask().then((isAlive) => (alive[store] = isAlive))
    })
  }
  return alive
}

export type LocalProbes = () => Promise<StoresAlive & { readonly app: boolean }>

/** Of a site that only votes on the data set. */
export const nothingToProbe: LocalProbes = () =>
  Promise.resolve({ app: false, ...ofStores(derivedStores, () => false) })

/** Probes the app through its gate. @param appPort of the data set's gate */
export function createLocalProbes(region: Region, appPort: number, storesAlive: StoresAlive): LocalProbes {
  const origin = `http://gate.${region}:${appPort}`
  const request = { origin, method: 'GET', path: '/livez', headers: {}, body: null, timeoutMs: deadlineMs } as const
  return async () => ({ app: (await attempt(connections, request)).status === 200, ...storesAlive })
}
