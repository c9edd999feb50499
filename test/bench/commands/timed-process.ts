// Runs a program, and times its exit and the lines that it prints.
import { type ChildProcess, spawn } from 'node:child_process'
import { lastLines } from '#util/child-process.ts'

/** Far above the slowest row, which is all cases of an app with four dependencies. */
const timeoutMs = 3_600_000
const quotedLineCount = 30

export interface Printed {
  readonly match: RegExpExecArray
  /** Since the start of the program. */
  readonly seconds: number
}

export class TimedProcess {
  output = ''
  readonly #title: string
  readonly #child: ChildProcess
  readonly #startMs = performance.now()
  readonly #ended: Promise<{ readonly exitCode: number | null; readonly seconds: number }>
  readonly #listeners = new Set<() => void>()

  constructor([program, ...argv]: readonly [string, ...string[]], cwd: string, signal?: AbortSignal) {
    signal?.throwIfAborted()
    this.#title = [program, ...argv].join(' ')
    // In a process group of its own, it receives one SIGINT for Ctrl-C. A second would end it without its cleanup.
    this.#child = spawn(program, argv, {
      cwd,
      signal,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: timeoutMs,
      killSignal: 'SIGINT',
    })
    this.#child.on('error', (error) => this.#append(`${error.message}\n`))
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => this.#append(text))
    this.#ended = new Promise((resolve) => {
      this.#child.once('close', (exitCode) => resolve({ exitCode, seconds: this.#elapsedSeconds() }))
    })
  }

  /** Returns the seconds from its start to its exit. @throws Error for any other exit code */
  async exitsWith(...expected: readonly number[]): Promise<number> {
    const { exitCode, seconds } = await this.#ended
    if (exitCode !== null && expected.includes(exitCode)) return seconds
    throw this.#failure(`exited with ${exitCode} instead of ${expected.join(' or ')}`)
  }

  /** Call it directly after the start, or the time is too late. @throws Error if the program exits first */
  async prints(pattern: RegExp): Promise<Printed> {
    const { promise, resolve } = Promise.withResolvers<Printed>()
    const check = (): void => {
      const match = pattern.exec(this.output)
      if (match !== null) resolve({ match, seconds: this.#elapsedSeconds() })
    }
    this.#listeners.add(check)
    check()
    const first = await Promise.race([promise, this.#ended])
    this.#listeners.delete(check)
    if ('match' in first) return first
    throw this.#failure(`exited with ${first.exitCode} before it printed ${pattern}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#child.killed) this.#child.kill('SIGINT')
    await this.#ended
  }

  #append(text: string): void {
    this.output += text
    for (const listener of this.#listeners) listener()
  }

  #elapsedSeconds(): number {
    return (performance.now() - this.#startMs) / 1000
  }

  #failure(problem: string): Error {
    return new Error(`"${this.#title}" ${problem}. Its output ends:\n${lastLines(this.output, quotedLineCount)}`)
  }
}
