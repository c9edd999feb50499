// Health checks of the local region's app and derived stores. They run concurrently, each with its own deadline.
import { connect, type Socket } from 'node:net'
import { type Layout } from '#schema/topology/layout.ts'
import { regionsWith } from '#services/shared/reference/hosts.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type DerivedStore, derivedStores, mapStores, stores } from '#services/shared/reference/stores.ts'
import { attemptRequest, createConnectionPool } from '#util/attempt.ts'
import { onBeat } from '#services/shared/clients/beat.ts'

/**
 * This deadline is longer than the probe interval, so that a slow app is not reported as down. A refused connection
 * fails immediately.
 */
const deadlineMs = 1500
/** No failover depends on the derived stores. */
const storeIntervalMs = 4000
const connections = createConnectionPool()

/** Sends a fixed request over a persistent connection. Any response within the deadline counts as healthy. */
class SocketProbe {
  readonly #host: string
  readonly #port: number
  readonly #request: Buffer
  #socket: Socket | null = null

  constructor(host: string, port: number, request: Buffer) {
    this.#host = host
    this.#port = port
    this.#request = request
  }

  async run(): Promise<boolean> {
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
      socket.write(this.#request)
    })
    socket.removeAllListeners()
    socket.on('error', () => undefined)
    if (answered) this.#socket = socket
    else socket.destroy()
    return answered
  }
}

type StoresAlive = Readonly<Record<DerivedStore, boolean>>

/**
 * Probes the region's derived stores, which all data sets share.
 * @returns an object that always holds the latest results
 */
export function watchStores(layout: Layout, region: Region): StoresAlive {
  const alive: Record<DerivedStore, boolean> = mapStores(derivedStores, () => false)
  for (const store of derivedStores.filter((derived) => regionsWith(layout, derived).includes(region))) {
    const { port, request } = stores[store].probe
    const probe = new SocketProbe(`${store}.${region}`, port, Buffer.from(request, 'latin1'))
    onBeat(({ isDue }) => {
      if (isDue(storeIntervalMs)) void probe.run().then((isAlive) => (alive[store] = isAlive))
    })
  }
  return alive
}

export type LocalProbes = () => Promise<StoresAlive & { readonly app: boolean }>

/** For a witness, which votes but has no data. */
export const noopProbes: LocalProbes = () => Promise.resolve({ app: false, ...mapStores(derivedStores, () => false) })

/** Probes the app through its gate. @param appPort of the data set's gate */
export function createLocalProbes(region: Region, appPort: number, storesAlive: StoresAlive): LocalProbes {
  const origin = `http://gate.${region}:${appPort}`
  const request = { origin, method: 'GET', path: '/livez', headers: {}, body: null, timeoutMs: deadlineMs } as const
  return async () => ({ app: (await attemptRequest(connections, request)).status === 200, ...storesAlive })
}
