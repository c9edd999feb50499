// A Postgres pair behind a name that a test can move. Needs Linux, where every address of 127/8 is local.
import { once } from 'node:events'
import { renameSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { cliEntryPoint } from './firedrill.ts'
import { startPostgresPair } from './postgres-pair.ts'
import { startWatch } from './watch-process.ts'

export const addresses = { primary: '127.0.0.11', alsoPrimary: '127.0.0.12', standby: '127.0.0.13' } as const

export async function startNamedPair() {
  await using resources = new AsyncDisposableStack()
  const pair = resources.use(await startPostgresPair())
  const sockets = new Set<Socket>()
  let port = 0
  for (const [name, address] of Object.entries(addresses)) {
    const target = pair.portOf(name === 'standby' ? 'standby' : 'primary')
    const forwarder = createServer({ noDelay: true }, (client) => {
      sockets.add(client)
      pipeline(client, connect({ port: target, noDelay: true }), client, () => sockets.delete(client))
    })
    await once(resources.use(forwarder).listen(port, address), 'listening')
    port = (forwarder.address() as AddressInfo).port
  }
  resources.defer(() => sockets.forEach((socket) => socket.destroy()))
  const file = join(pair.folder, 'addresses')
  function resolveTo(...targets: readonly string[]): void {
    writeFileSync(`${file}.new`, targets.join(' '))
    renameSync(`${file}.new`, file)
  }
  resolveTo(addresses.primary)
  const url = `postgres://app:${pair.password}@db.test:${port}/app?sslmode=require`
  const preload = `--import=${import.meta.resolve('./resolve-from-file.ts')}?file=${file}`
  const env = { ...process.env, NODE_OPTIONS: preload }
  const owned = resources.move()
  return {
    ...pair,
    resolveTo,
    watch: (...options: readonly string[]) =>
      startWatch([process.execPath, cliEntryPoint, 'watch', url, '--yes', ...options], { cwd: pair.folder, env }),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  }
}
