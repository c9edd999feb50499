// Forwards an engine's published ports to this machine's loopback address, 5 s late as Colima may. Started by engine.sh.
// The process listens here, and hands each connection to its child in the engine's network namespace.
import { spawn } from 'node:child_process'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { pause } from '#util/wait.ts'
import { createDocker } from '#world/docker/docker-client.ts'

const delayMs = 5000
const pollMs = 250

function relay(port: number, client: Socket): void {
  const server = connect({ host: '127.0.0.1', port, noDelay: true })
  client.on('error', () => server.destroy()).pipe(server)
  server.on('error', () => client.destroy()).pipe(client)
}

async function forward(socketPath: string, enginePid: string): Promise<never> {
  const docker = createDocker({ socketPath })
  const argv = ['--target', enginePid, '--net', process.execPath, import.meta.filename]
  const child = spawn('nsenter', argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
  const forwards = new Map<number, { server: Server; timer: NodeJS.Timeout }>()
  for (;;) {
    const published = (await docker.listContainers()).flatMap(({ Ports }) => Ports).map(({ PublicPort }) => PublicPort)
    for (const port of new Set(published.filter(Boolean)).difference(forwards)) {
      const server = createServer({ pauseOnConnect: true, noDelay: true }, (client) => child.send(port, client))
      server.on('error', (error) => process.stderr.write(`cannot forward port ${port}: ${error.message}\n`))
      forwards.set(port, { server, timer: setTimeout(() => server.listen(port, '127.0.0.1'), delayMs) })
    }
    for (const [port, { server, timer }] of forwards) {
      if (published.includes(port)) continue
      clearTimeout(timer)
      server.close()
      forwards.delete(port)
    }
    await pause(pollMs)
  }
}

const [socketPath, enginePid = ''] = process.argv.slice(2)
if (socketPath === undefined) process.on('message', (port, client) => relay(port as number, client as Socket))
else await forward(socketPath, enginePid)
