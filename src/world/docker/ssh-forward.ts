// Reaches a Docker host's socket or a port through the system's OpenSSH, so that the user's ssh configuration applies.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import type { Agent } from 'node:http'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { callbackify } from 'node:util'
import { EnvironmentError } from '#util/errors.ts'

export class SshFailed extends EnvironmentError {
  readonly reason: string
  readonly fix: string

  constructor(reason: string, fix: string, options?: ErrorOptions) {
    super(`${reason}; ${fix}`, options)
    this.reason = reason
    this.fix = fix
  }
}

export interface SshTarget {
  /** `ssh://[user@]host[:port]` */
  readonly login: string
  /** A socket path or `host:port`, as seen from that host. */
  readonly remote: string
}

const sshOptions = [
  ['BatchMode=yes', 'ConnectTimeout=8', 'ServerAliveInterval=2', 'ServerAliveCountMax=4', 'LogLevel=ERROR'],
  // Override the user's settings: a shared connection would outlive this process, and their own forwards may be in use.
  ['ControlPath=none', 'RemoteCommand=none', 'ClearAllForwardings=no', 'ExitOnForwardFailure=no'],
].flatMap((options) => options.map((option) => `-o${option}`))
/** Removes the folder and ends its own process group when ssh exits or stdin closes, as it does if firedrill is killed. */
const supervisor = 'folder=$1; shift; end() { rm -rf "$folder"; kill 0; }; { cat; end; } | { ssh "$@"; end; }'
const loginTimeoutMs = 20_000
const forwards = new Map<string, Promise<string>>()

/** Returns the path of a private local socket that leads to the target. Starts ssh unless it is running. */
export function forwardOverSsh({ login, remote }: SshTarget): Promise<string> {
  const key = `${login} ${remote}`
  if (forwards.has(key)) return forwards.get(key)!
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-ssh-'))
  const path = join(folder, 'socket')
  const argv = ['-Tax', ...sshOptions, '-L', `${path}:${remote}`, '--', login, 'cat']
  // Detached, because the cleanup after Ctrl-C needs Docker.
  const child = spawn('/bin/sh', ['-c', supervisor, 'sh', folder, ...argv], { detached: true })
  for (const handle of [child, ...(child.stdio as unknown as Socket[])]) handle.unref()
  const timer = setTimeout(() => child.stdin.end(), loginTimeoutMs)
  const ready = new Promise<string>((resolve, reject) => {
    let stderr = ''
    child.on('error', reject).stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-500)))
    // The remote `cat` echoes this byte, by which time ssh is listening.
    child.stdin.on('error', () => {}).write('\0')
    child.stdout.on('data', (chunk: Buffer) => chunk.includes(0) && resolve(path))
    child.once('close', () => {
      forwards.delete(key)
      const reason = stderr.trim().replaceAll(/\s+/g, ' ') || 'the host did not run the command'
      const fix = `check that this succeeds without a prompt: ssh ${login} true`
      reject(new SshFailed(`cannot log in to ${login} (${reason})`, fix))
    })
  }).finally(() => clearTimeout(timer))
  forwards.set(key, ready)
  return ready
}

export async function connectOverSsh(target: SshTarget): Promise<Socket> {
  const socket = connect(await forwardOverSsh(target))
  await once(socket, 'connect')
  return socket
}

export function httpAgentOverSsh(target: SshTarget): Agent {
  const agent = new (process.getBuiltinModule('node:http').Agent)({ keepAlive: true, timeout: 5000 })
  return Object.assign(agent, { createConnection: callbackify((_options: unknown) => connectOverSsh(target)) })
}

/** ssh accepts every local connection, and closes it if the remote socket cannot be opened. */
export function explainSshError({ login, remote }: SshTarget, error: NodeJS.ErrnoException): Error {
  if (error.code !== 'ECONNRESET' && error.code !== 'EPIPE') return error
  const fix = `check that Docker is running there, that the user may access ${remote}, and that sshd allows forwarding`
  return new SshFailed(`the connection to Docker at ${login} was closed`, fix, { cause: error })
}
