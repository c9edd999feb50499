// An image registry on this machine that requires a password: Debian's docker-registry.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runProcess } from '#util/child-process.ts'
import { pollFor } from '#util/wait.ts'
import { findProgram } from '#world/docker/docker-set-up.ts'
import { installPackage } from './install-package.ts'

const password = 'registry-password'
const bcryptOfPassword = '$2b$04$abcdefghijklmnopqrstuuvMfIFKvu0UMo4ROgipiW53f9qa5YK3q'

type Variables = Readonly<Record<string, string>>

export interface Registry extends AsyncDisposable {
  /** `127.0.0.1:PORT`, which Docker reaches without TLS. */
  readonly address: string
  /** The variables of a user who has run `docker login`, who has a credential helper, or who has neither. */
  readonly users: Readonly<Record<'login' | 'helper' | 'anonymous', Variables>>
  /** Publishes a local image as `address/name`, and leaves no local tag of that name. */
  push(image: string, name: string): Promise<void>
}

function createUsers(folder: string, address: string): Registry['users'] {
  const user = (name: string, config: object): Variables => {
    mkdirSync(join(folder, name))
    writeFileSync(join(folder, name, 'config.json'), JSON.stringify(config))
    return { DOCKER_CONFIG: join(folder, name), PATH: `${folder}:${process.env['PATH']}` }
  }
  const credentials = JSON.stringify({ Username: 'tester', Secret: password })
  writeFileSync(join(folder, 'docker-credential-rig'), `#!/bin/sh\necho '${credentials}'\n`, { mode: 0o755 })
  return {
    login: user('login', { auths: { [address]: { auth: btoa(`tester:${password}`) } } }),
    helper: user('helper', { credHelpers: { [address]: 'rig' } }),
    anonymous: user('anonymous', {}),
  }
}

export async function startRegistry(): Promise<Registry> {
  if (findProgram('docker-registry') === null) await installPackage('docker-registry')
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-registry-'))
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: join(folder, 'data') } },
    http: { addr: '127.0.0.1:0' },
    auth: { htpasswd: { realm: 'rig', path: join(folder, 'htpasswd') } },
  }
  writeFileSync(join(folder, 'htpasswd'), `tester:${bcryptOfPassword}\n`)
  writeFileSync(join(folder, 'config.yml'), JSON.stringify(config))
  const server = spawn('docker-registry', ['serve', join(folder, 'config.yml')], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const exited = once(server, 'exit')
  let log = ''
  server.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()))
  const address = await pollFor(async () => /listening on ([\d.:]+)/.exec(log)?.[1] ?? null, 60_000)
  assert.ok(address !== null, log)
  const users = createUsers(folder, address)
  return {
    address,
    users,
    async push(image, name) {
      const script = 'docker tag "$1" "$2" && docker push "$2" && docker rmi "$2"'
      const environment = { ...process.env, ...users.login }
      const { exitCode, stderr } = await runProcess(['sh', '-c', script, 'sh', image, `${address}/${name}`], {
        environment,
      })
      assert.equal(exitCode, 0, stderr)
    },
    async [Symbol.asyncDispose]() {
      server.kill()
      await exited
      rmSync(folder, { recursive: true })
    },
  }
}
