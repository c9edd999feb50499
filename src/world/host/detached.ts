// Starts a firedrill process that outlives its parent and the terminal, and keeps none of their pipes open.
import { type ChildProcess, spawn } from 'node:child_process'
import { appendFileSync, closeSync, mkdirSync, openSync } from 'node:fs'
import { flushCompileCache } from 'node:module'
import { dirname } from 'node:path'
import { checkout, type EntryPoint, entryPoint } from './checkout.ts'

export interface DetachedOptions {
  readonly program: readonly [file: EntryPoint, ...argv: string[]]
  /** Working directory. Default: the checkout. */
  readonly cwd?: string
  /** Node command-line flags. */
  readonly flags?: readonly string[]
  /** Receives standard output and standard error. */
  readonly logFile: string
  /** Append to the log instead of truncating it. */
  readonly appends?: true
  readonly environment: Readonly<Record<string, string | undefined>>
}

export interface DetachedProcess {
  /** Exit code; 127 if it could not be started (see its log). Awaiting it does not keep the parent alive. */
  readonly ended: Promise<number>
}

/** Kills a child that was spawned with `detached`, and its descendants. */
export function killProcessGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL')
  } catch {
    // All of its processes have exited.
  }
}

/** Starts the process in its own session, so that neither Ctrl-C nor a closed terminal reaches it. */
export function startDetached(options: DetachedOptions): DetachedProcess {
  const { program, flags = [], logFile, environment } = options
  const [file, ...argv] = program
  // The child loads most of this process's modules, and Node would save their compiled code only at the exit.
  flushCompileCache()
  mkdirSync(dirname(logFile), { recursive: true })
  const log = openSync(logFile, options.appends === true ? 'a' : 'w', 0o600)
  try {
    const child = spawn(process.execPath, [...flags, entryPoint(file), ...argv], {
      cwd: options.cwd ?? checkout,
      detached: true,
      stdio: ['ignore', log, log],
      env: { ...environment },
    })
    child.unref()
    const ended = new Promise<number>((resolve) => {
      child.once('exit', (code) => resolve(code ?? 1))
      child.once('error', (error) => {
        appendFileSync(logFile, `${error.message}\n`)
        resolve(127)
      })
    })
    return { ended }
  } finally {
    closeSync(log)
  }
}
