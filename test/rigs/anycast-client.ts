// Stands in for the load client in the anycast test. It runs in a container, and the test controls it over HTTP.
import { once } from 'node:events'
import { createServer, type IncomingMessage, request } from 'node:http'
import { connect, type Socket } from 'node:net'
import { buffer, json } from 'node:stream/consumers'
import { ports } from '#schema/topology/sites.ts'
import { anycastAddress, regionHeader } from '#schema/steering/agent.ts'

export type ProbeRequest = Readonly<{ method?: string; path?: string; bytes?: number }>
export type ProbeResult = Readonly<{ region?: string; bytes?: number; elapsedMs?: number; error?: string }>

const service = { host: anycastAddress, port: ports.app }
const idle: Socket[] = []

/** Sends one request on a new connection. */
async function probe({ method = 'GET', path = '/', bytes = 0 }: ProbeRequest): Promise<ProbeResult> {
  const startMs = performance.now()
  const sent = request({ ...service, method, path, agent: false }).end(Buffer.alloc(bytes))
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const { length } = await buffer(response)
  return { region: String(response.headers[regionHeader]), bytes: length, elapsedMs: performance.now() - startMs }
}

/** Returns `ok` or an error code. */
function use(socket: Socket): Promise<string> {
  socket.write('HEAD /healthz HTTP/1.1\r\nhost: service\r\n\r\n')
  return once(socket, 'data').then(
    () => 'ok',
    (error) => error.code,
  )
}

async function run(incoming: IncomingMessage): Promise<unknown> {
  if (incoming.url === '/probe') return probe((await json(incoming)) as ProbeRequest)
  if (incoming.url === '/reuse')
    return Promise.all(idle.splice(0).map((socket) => use(socket).finally(() => socket.destroy())))
  const socket = connect(service)
  idle.push(socket)
  return use(socket)
}

createServer((incoming, reply) => {
  void run(incoming)
    .catch((error) => ({ error: error.code }))
    .then((result) => reply.end(JSON.stringify(result)))
}).listen(ports.control)
