// Runs a child process to completion and captures its output.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'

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

/** Never rejects for a non-zero exit; a program that can't be started ends with 127. */
export async function runProcess(
  argv: readonly [string, ...string[]],
  options: RunOptions = {},
): Promise<ProcessResult> {
  const [program, ...rest] = argv
  const child = spawn(program, rest, {
    stdio: ['ignore', 'pipe', 'pipe'],
    ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
    ...(options.environment === undefined ? {} : { env: { ...options.environment } }),
    ...(options.signal === undefined ? {} : { signal: options.signal }),
    ...(options.timeoutMs === undefined ? {} : { timeout: options.timeoutMs }),
  })
  const output = { stdout: '', stderr: '' }
  const { silentMs } = options
  const silence =
    silentMs === undefined
      ? undefined
      : setTimeout(() => {
          output.stderr += `error: ${program} produced no output for ${silentMs / 1000} s and was killed\n`
          child.kill('SIGKILL')
          // Its child processes may survive and keep the pipes open.
          for (const stream of [child.stdout, child.stderr]) stream.destroy()
        }, silentMs)
  for (const name of ['stdout', 'stderr'] as const) {
    createInterface({ input: child[name] }).on('line', (line) => {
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
      resolve({ exitCode: code ?? 1, ...output })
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
