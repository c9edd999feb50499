// Stands in for a region's app in steering tests: readiness and behaviour are switched by the test on port 8081, and every
// request is counted. Runs inside a container of the Node services' image, and uses its readiness feed.
import { randomUUID } from 'node:crypto'
import { createServer } from 'node:http'
import { ports } from '#schema/topology/sites.ts'
import { ReadinessFeed } from '#services/gate/readiness-feed.ts'

/**
 * `hang` never responds, `hold` responds once the behavior changes, `break` closes the connection after reading the
 * request, and `refuse` returns 503.
 */
export type FakeBehaviour = 'accept' | 'hang' | 'hold' | 'break' | 'refuse'
export interface FakeSettings {
  readonly writes: boolean
  readonly reads: boolean
  /** Reports that reads may be stale. */
  readonly stale: boolean
  /** Whether GET /healthz passes, regardless of `behaviour`. */
  readonly healthy: boolean
  readonly behaviour: FakeBehaviour
}
export interface FakeCounts {
  readonly posts: readonly string[]
  readonly gets: readonly string[]
  readonly connections: number
}

const region = process.argv[2] ?? '?'
let settings: FakeSettings = { writes: false, reads: false, stale: false, healthy: true, behaviour: 'accept' }
let counts = { posts: [] as string[], gets: [] as string[], connections: 0 }
const feed = new ReadinessFeed(() => {
  const reads = settings.stale ? 'stale' : 'fresh'
  return new Map([['orders', { writable: settings.writes, reads: settings.reads ? reads : 'none' }]])
})
await feed.listen(ports.readiness)
const held: (() => void)[] = []
const orders = new Map<string, string>()

const app = createServer((incoming, reply) => {
  const send = (status: number, body: unknown): void => {
    reply.writeHead(status, { 'content-type': 'application/json', 'x-region': region }).end(JSON.stringify(body))
  }
  const url = incoming.url ?? ''
  if (url === '/large') {
    incoming.resume().on('end', () => send(200, 'x'.repeat(1_000_000)))
    return
  }
  if (url === '/healthz') {
    send(settings.healthy ? 200 : 503, {})
    return
  }
  if (incoming.method === 'POST') counts.posts.push(String(incoming.headers['idempotency-key']))
  else counts.gets.push(url)
  incoming.resume().on('end', function respond() {
    if (settings.behaviour === 'hold') held.push(respond)
    if (settings.behaviour === 'hang' || settings.behaviour === 'hold') return
    if (settings.behaviour === 'break') {
      incoming.socket.destroy()
      return
    }
    if (settings.behaviour === 'refuse') {
      send(503, { error: 'not-here', outcome: 'failed', reason: 'this region is no write region', primary: 'b' })
      return
    }
    if (incoming.method === 'POST') {
      const id = randomUUID()
      const accepted = { id, region, epoch: 1 }
      const fields = { customer: 'c', item: 'i', quantity: 1, createdAt: '2026-01-01T00:00:00.000Z' }
      orders.set(id, JSON.stringify({ ...fields, ...accepted }))
      send(201, accepted)
      return
    }
    const found = orders.get(url.slice('/orders/'.length))
    if (found === undefined) send(404, { error: 'unknown-order', outcome: 'failed', reason: 'no such order' })
    else send(200, JSON.parse(found))
  })
})
app.on('connection', () => {
  counts.connections += 1
})
app.keepAliveTimeout = 72_000
app.listen(8080)

createServer((incoming, reply) => {
  const chunks: Buffer[] = []
  incoming.on('data', (chunk: Buffer) => chunks.push(chunk))
  incoming.on('end', () => {
    if (incoming.method === 'PUT') settings = { ...settings, ...JSON.parse(Buffer.concat(chunks).toString()) }
    feed.publish()
    for (const respond of held.splice(0)) respond()
    if (incoming.method === 'DELETE') counts = { posts: [], gets: [], connections: 0 }
    reply.end(JSON.stringify(counts))
  })
}).listen(8081)

process.on('SIGTERM', () => process.exit(0))
