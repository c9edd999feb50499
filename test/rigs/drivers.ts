// Child processes that lock a world as a drill does, optionally as another user or from another checkout.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { checkout } from '#world/host/checkout.ts'

export interface Origin {
  readonly checkout: string
  readonly temporaryFolder: string
  /** Null for the current user. */
  readonly uid: number | null
  /** Group with access to Docker. Needed when `uid` is set. */
  readonly gid: number | null
}

export const localOrigin: Origin = { checkout, temporaryFolder: '/tmp', uid: null, gid: null }

export function spawnCli(origin: Origin, argv: readonly string[]): ChildProcess {
  return spawn(process.execPath, argv, {
    cwd: origin.checkout,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: {
      ...process.env,
      TMPDIR: origin.temporaryFolder,
      HOME: origin.temporaryFolder,
      XDG_RUNTIME_DIR: '',
      // Same location as in the launcher. Another user cannot write to this user's cache.
      NODE_COMPILE_CACHE: join(origin.checkout, '.firedrill', 'compile-cache'),
    },
    ...(origin.uid === null ? {} : { uid: origin.uid }),
    ...(origin.gid === null ? {} : { gid: origin.gid }),
  })
}

/** Runs a firedrill command and returns its exit code and combined output. */
export async function runCli(
  origin: Origin,
  ...argv: readonly string[]
): Promise<{ readonly exitCode: number | null; readonly words: string }> {
  const child = spawnCli(origin, ['src/cli/main.ts', ...argv])
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const [exitCode] = (await once(child, 'close')) as [number | null]
  return { exitCode, words: output.trim() }
}

const program = (world: string, mode: 'hold' | 'claim', fault: object | null): string => `
import '#cli/register.ts'
import { loadHostConfig } from '#util/config.ts'
import '#cli/register.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { dockerOf } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { injectFault } from '#chaos/inject.ts'
import { parseFault } from '#chaos/fault-schema.ts'
const say = (line) => console.log(line)
const docker = dockerOf(loadHostConfig())
try {
  const lock = await lockWorld({ docker, world: '${world}', doing: 'run a-drill', purpose: 'drill', say })
  if ('${mode}' === 'claim') await lock.claim()
  lock.lost.addEventListener('abort', () => say('lost: ' + lock.lost.reason.message))
  const fault = ${JSON.stringify(fault)}
  if (fault !== null) await injectFault(await openWorldOn(docker, '${world}'), 'a-drill', parseFault(fault))
  say('driving')
} catch (error) {
  say('refused: ' + error.message)
}
setInterval(() => {}, 1000)
`

/** A child process that locks a world, and its output. */
export class Driver {
  readonly child: ChildProcess
  readonly lines: string[] = []

  private constructor(child: ChildProcess) {
    this.child = child
  }

  /** Resolves once the process has acquired the lock or has been refused. */
  static async start(
    world: string,
    {
      origin = localOrigin,
      how = 'hold',
      fault = null,
    }: { origin?: Origin; how?: 'hold' | 'claim'; fault?: object | null } = {},
  ): Promise<Driver> {
    const driver = new Driver(spawnCli(origin, ['--input-type=module', '-e', program(world, how, fault)]))
    driver.child.stderr?.on('data', (chunk: Buffer) => driver.lines.push(chunk.toString()))
    await new Promise<void>((resolve) => {
      if (driver.child.stdout === null) return
      createInterface({ input: driver.child.stdout }).on('line', (line) => {
        driver.lines.push(line)
        if (line === 'driving' || line.startsWith('refused')) resolve()
      })
      driver.child.once('exit', () => resolve())
    })
    return driver
  }

  get words(): string {
    return this.lines.join('\n')
  }

  async kill(): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return
    const ended = once(this.child, 'exit')
    this.child.kill('SIGKILL')
    await ended
  }
}
