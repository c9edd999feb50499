// A Swarm of three Docker engines on one machine: its own engine (context lab-1, the hub), lab-2 (SSH) and lab-3 (TLS).
// Tests call startSwarm. Shells and runbook steps run this file as a program; see contributing/test-rigs.md.
import { execFile, spawnSync } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'

type RemoteHost = 'lab-2' | 'lab-3'

export interface SwarmOptions {
  /** Offset of lab-3's monotonic and boot clocks, in whole seconds. Default: 1,000. */
  readonly clockOffsetS?: number
  /** Folders that are empty on the remote hosts, in addition to the checkout. */
  readonly hide?: readonly string[]
}

export interface SwarmRig extends AsyncDisposable {
  /** Variables for a process that uses the contexts or controls the rig. */
  readonly env: Readonly<Record<'SWARM_RIG' | 'DOCKER_CONFIG' | 'PATH', string>>
  /** Sends SIGKILL to dockerd. Its containers keep running until it starts again. */
  kill(host: RemoteHost): Promise<void>
  /** Disconnects the host silently, then kills all its processes and containers. */
  powerOff(host: RemoteHost): Promise<void>
  /** Reverses `kill` or `powerOff`. */
  start(host: RemoteHost): Promise<void>
  /** Delays each direction of the host's link, starting within 100 ms. Zero bypasses the relay. */
  delay(host: RemoteHost, oneWayMs: number): Promise<void>
  /** Lasts until the host is powered off. */
  mtu(host: RemoteHost, bytes: number): Promise<void>
  /** Drops TCP and UDP packets for this port, from and to the host. */
  block(host: RemoteHost, port: number): Promise<void>
  unblock(host: RemoteHost, port: number): Promise<void>
}

const script = join(import.meta.dirname, 'swarm.sh')
const checkout = resolve(import.meta.dirname, '../..')
// /tmp is often a tmpfs, which is too small for images.
const defaultFolder = '/var/tmp/firedrill-rig'

function scriptEnvironment(folder: string, hide: readonly string[]): NodeJS.ProcessEnv {
  return {
    ...process.env,
    SWARM_RIG: folder,
    SWARM_RIG_NODE: process.execPath,
    SWARM_RIG_HIDE: [checkout, ...hide, process.env['SWARM_RIG_HIDE'] ?? ''].join(':'),
  }
}

/** The remote hosts start without images. Requires root, and an engine that is not in a Swarm. */
export async function startSwarm({ clockOffsetS = 1000, hide = [] }: SwarmOptions = {}): Promise<SwarmRig> {
  const folder = `${defaultFolder}-test`
  const env = { ...scriptEnvironment(folder, hide), SWARM_RIG_CLOCK_OFFSET: String(clockOffsetS) }
  const run = async (...command: readonly (string | number)[]): Promise<void> => {
    await promisify(execFile)('bash', [script, ...command.map(String)], { env })
  }
  await run('up')
  return {
    env: {
      SWARM_RIG: folder,
      DOCKER_CONFIG: join(folder, 'run/docker'),
      PATH: `${join(folder, 'run/bin')}:${process.env['PATH'] ?? ''}`,
    },
    kill: (host) => run('kill', host),
    powerOff: (host) => run('power-off', host),
    start: (host) => run('start', host),
    delay: (host, oneWayMs) => run('delay', host, oneWayMs),
    mtu: (host, bytes) => run('mtu', host, bytes),
    block: (host, port) => run('block', host, port),
    unblock: (host, port) => run('unblock', host, port),
    async [Symbol.asyncDispose]() {
      await run('down')
      await rm(folder, { recursive: true })
    },
  }
}

if (import.meta.main) {
  const env = scriptEnvironment(resolve(process.env['SWARM_RIG'] ?? defaultFolder), [])
  process.exitCode = spawnSync('bash', [script, ...process.argv.slice(2)], { env, stdio: 'inherit' }).status ?? 1
}
