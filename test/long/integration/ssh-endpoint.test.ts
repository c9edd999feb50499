// Tests ssh:// endpoints with OpenSSH's client and server, against a stub of Docker and the gateway.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { after, test } from 'node:test'
import { z } from 'zod'
import { loadHostConfig } from '#util/config.ts'
import { pollFor } from '#util/wait.ts'
import { installPackage } from '#test/rigs/install-package.ts'
import { composeEnvironment } from '#world/docker/compose.ts'
import { findEndpoint } from '#world/docker/docker-endpoint.ts'
import { dockerOf, requireEngine } from '#world/docker/docker-engine.ts'
import { DockerGateway } from '#world/docker/docker-gateway.ts'
import { findProgram } from '#world/docker/docker-set-up.ts'
import { forwardOverSsh } from '#world/docker/ssh-forward.ts'

if (!existsSync('/usr/sbin/sshd')) await installPackage('openssh-server')
if (process.getuid?.() === 0) mkdirSync('/run/sshd', { recursive: true })
const folder = mkdtempSync(join(tmpdir(), 'sshd-'))
after(() => rmSync(folder, { recursive: true }))
const key = join(folder, 'key')
execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
writeFileSync(join(folder, 'sshd_config'), `HostKey ${key}\nAuthorizedKeysFile ${key}.pub\nStrictModes no\n`)
writeFileSync(
  join(folder, 'config'),
  `IdentityFile ${key}
UserKnownHostsFile ${folder}/known_hosts
ControlMaster auto
ControlPath ${folder}/master
ControlPersist 60
RemoteCommand false
RequestTTY force
Host lab
  HostName 127.0.0.1
  HostKeyAlias lab
  StrictHostKeyChecking accept-new
`,
)
// No environment variable selects ssh's configuration file.
writeFileSync(join(folder, 'ssh'), `#!/bin/sh\nexec ${findProgram('ssh')} -F ${folder}/config "$@"\n`, { mode: 0o755 })
process.env['PATH'] = `${folder}:${process.env['PATH']}`

async function listen(server: net.Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  after(() => server.close())
  return (server.address() as net.AddressInfo).port
}

const sessions: net.Socket[] = []
const sshPort = await listen(
  net.createServer((socket) => {
    sessions.push(socket)
    const sshd = spawn('/usr/sbin/sshd', ['-i', '-f', join(folder, 'sshd_config')])
    socket.on('error', () => {}).on('close', () => sshd.stdin.end())
    socket.pipe(sshd.stdin).on('error', () => {})
    sshd.stdout.pipe(socket)
  }),
)
function disconnect(): void {
  for (const socket of sessions.splice(0)) socket.destroy()
}
after(disconnect)

const echo = (status: string) => (_: unknown, socket: Duplex) => {
  socket.write(`HTTP/1.1 ${status}\r\n\r\n`)
  socket.pipe(socket)
}
const createStub = () =>
  http
    .createServer((_, response) => response.end('[]'))
    .on('upgrade', echo('101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp'))
    .on('connect', echo('200 OK'))
const gatewayPort = await listen(createStub())
const target = { login: `ssh://lab:${sshPort}`, remote: join(folder, 'docker.sock') }
createStub().listen(target.remote).unref()
const configOf = (host: string) => loadHostConfig({ DOCKER_HOST: host })
const config = configOf(target.login + target.remote)
const removalOf = (path: string) => pollFor(async () => !existsSync(dirname(path)) || null, 20_000)

test('clients, hijacked streams and compose share one connection', async () => {
  assert.deepEqual(await Promise.all([dockerOf(config).listNetworks(), dockerOf(config).listImages()]), [[], []])
  const stream = await dockerOf(config).getExec('x').start({ hijack: true, stdin: true })
  assert.match(await text(stream.end('hello')), /hello$/)
  const { DOCKER_HOST = '' } = await composeEnvironment({}, findEndpoint(config))
  assert.match(DOCKER_HOST, /^unix:/)
  assert.deepEqual(await dockerOf(configOf(DOCKER_HOST)).listNetworks(), [])
  assert.equal(sessions.length, 1)
})

test('a request to a silent host fails, and a later one reconnects', async () => {
  const docker = dockerOf(config)
  const path = await forwardOverSsh(target)
  for (const socket of sessions) socket.unpipe()
  await assert.rejects(docker.listNetworks(), /connection to Docker at ssh:.* was closed/)
  assert.ok(await removalOf(path))
  assert.deepEqual(await pollFor(() => docker.listNetworks().catch(() => null), 20_000), [])
})

test('gateway calls and tunnels go through ssh', async (context) => {
  const before = sessions.length
  // The port is also reachable directly, so each kind of request uses its own address and must add a connection.
  const open = (host: string) => {
    const gateway = new DockerGateway({ ...target, host, port: gatewayPort, token: '', controlToken: '' })
    context.after(() => gateway.close())
    return gateway
  }
  assert.deepEqual(await open('127.0.0.1').wan({ method: 'GET', path: '/', reply: z.unknown(), timeoutMs: 20_000 }), [])
  assert.equal(await text((await open('localhost').connect('app.a', 80, 20_000)).end('hello')), 'hello')
  assert.equal(sessions.length, before + 2)
})

for (const [name, host, message] of [
  ['a closed port', 'ssh://lab:1', /Connection refused\); check .*: ssh ssh:\/\/lab:1 true$/],
  ['an unknown host key', `ssh://127.0.0.1:${sshPort}`, /Host key verification failed/],
  ['a stopped daemon', `${target.login}/nonexistent`, /was closed; check that Docker is running/],
] as const)
  test(`explains ${name}`, () => assert.rejects(requireEngine(configOf(host)), { name: 'EnvironmentError', message }))

for (const ending of ['exit', 'SIGKILL'])
  test(`ssh survives Ctrl-C and ends after its parent's ${ending}`, async () => {
    const script = `
      import { forwardOverSsh } from '${import.meta.resolve('#world/docker/ssh-forward.ts')}'
      process.on('SIGINT', () => {}).stdin.resume()
      process.stdout.write(await forwardOverSsh(${JSON.stringify(target)}))`
    const parent = spawn(process.execPath, ['--input-type=module', '-e', script], { detached: true })
    const path = String(await once(parent.stdout, 'data'))
    process.kill(-parent.pid!, 'SIGINT')
    assert.deepEqual(await dockerOf(configOf(`unix://${path}`)).listNetworks(), [])
    const closed = new Promise((resolve) => sessions.at(-1)!.once('close', resolve))
    if (ending === 'exit') parent.stdin.end()
    else parent.kill('SIGKILL')
    await closed
    assert.ok(await removalOf(path))
  })
