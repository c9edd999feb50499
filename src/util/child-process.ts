// Runs a child process to completion and captures its output.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'

/** Far above the log of any real image build. Lines are limited too, because each one has a fixed cost in memory. */
const outputLimit = { bytes: 64 * 2 ** 20, lines: 1_000_000 }

export interface ProcessResult {
  readonly exitCode: number
  readonly stdout: string
  readonly stderr: string
}

export interface RunOptions {
  readonly cwd?: string
  readonly environment?: Readonly<Record<string, string | undefined>>
  readonly onLine?: (line: string) => void
  readonly signal?: AbortSignal
  readonly timeoutMs?: number
  /** Kills the process after this long without output, and appends an explanation to `stderr`. */
  readonly silentMs?: number
}

/** Never rejects for a non-zero exit; a program that can't be started ends with 127, and one with too much output with 1. */
export async function runProcess(
  argv: readonly [string, ...string[]],
  options: RunOptions = {},
): Promise<ProcessResult> {
  const [program, ...rest] = argv
  const child = spawn(program, rest, {
    stdio: ['ignore', 'pipe', 'pipe'],
    cwd: options.cwd,
    env: options.environment && { ...options.environment },
    signal: options.signal,
    timeout: options.timeoutMs,
  })
  const output = { stdout: '', stderr: '' }
  const { silentMs } = options
  let wasKilled = false
  const kill = (reason: string): void => {
    if (!wasKilled) output.stderr += `error: ${program} ${reason} and was killed\n`
    wasKilled = true
    child.kill('SIGKILL')
    // Close the pipes, because the killed process's own children may survive and keep them open.
    for (const stream of [child.stdout, child.stderr]) stream.destroy()
  }
  const silence =
    silentMs === undefined ? undefined : setTimeout(() => kill(`produced no output for ${silentMs / 1000} s`), silentMs)
  const remaining = { ...outputLimit }
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].on('data', (chunk: Buffer) => {
      remaining.bytes -= chunk.length
      if (remaining.bytes < 0 || remaining.lines < 0) kill('produced too much output')
    })
    createInterface({ input: child[name] }).on('line', (line) => {
      if (wasKilled) return
      remaining.lines -= 1
      silence?.refresh()
      output[name] += `${line}\n`
      options.onLine?.(line)
    })
  }
  return new Promise((resolve) => {
    // An abort also emits `error`. In that case, wait for `close`.
    child.once('error', (error) => {
      if (child.pid !== undefined) return
      clearTimeout(silence)
      resolve({ exitCode: 127, ...output, stderr: `${output.stderr}${error.message}\n` })
    })
    child.once('close', (code) => {
      clearTimeout(silence)
      resolve({ exitCode: wasKilled ? 1 : (code ?? 1), ...output })
    })
  })
}

/** The last non-empty lines of an output. */
export function lastLines(text: string, count: number): string {
  return text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .slice(-count)
    .join('\n')
}
