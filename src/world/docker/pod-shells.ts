// Runs commands in pods through shells that stay open. Docker takes about 100 ms of CPU time to start a process in a
// container, and a drill runs hundreds of short commands there.
import { randomUUID } from 'node:crypto'
import type { Socket } from 'node:net'
import type Dockerode from 'dockerode'
import type { ProcessResult } from '#util/child-process.ts'
import { shellQuote } from '#util/shell-quote.ts'
import { DockerTimeoutError } from './docker-client.ts'
import { stdoutNumber } from './docker-output.ts'
import { readFrames } from './exec-stream.ts'

const idleMs = 30_000
/** The exit code of a process whose container is killed. */
const killedCode = 137

interface Command {
  readonly argv: readonly string[]
  /** The start of the timeout message. */
  readonly what: string
  readonly limitMs: number
}

/** Runs one command at a time. */
class Shell {
  isOpen = true
  readonly #socket: Socket
  readonly #mark = randomUUID()
  #stdout = ''
  #stderr = ''
  #onChange: (error?: Error) => void = () => {}
  #timer: NodeJS.Timeout | undefined

  static async open(container: Dockerode.Container): Promise<Shell> {
    const exec = await container.exec({ Cmd: ['sh'], AttachStdin: true, AttachStdout: true, AttachStderr: true })
    return new Shell((await exec.start({ hijack: true, stdin: true })) as Socket)
  }

  private constructor(socket: Socket) {
    this.#socket = socket
    const receive = (streamNumber: number, bytes: Buffer): void => {
      // This encoding keeps every byte, even if a frame ends within a character.
      if (streamNumber === stdoutNumber) this.#stdout += bytes.toString('latin1')
      else this.#stderr += bytes.toString('latin1')
      this.#onChange()
    }
    const end = (error?: Error): void => {
      this.close()
      this.#onChange(error)
    }
    readFrames(socket, receive).then(() => end(), end)
  }

  /** Resolves with null if the shell has ended before the command began. @throws DockerTimeoutError, Error */
  run({ argv, what, limitMs }: Command): Promise<ProcessResult | null> {
    const mark = this.#mark
    const { promise, resolve, reject } = Promise.withResolvers<ProcessResult | null>()
    const decode = (text: string): string => Buffer.from(text, 'latin1').toString()
    this.#stdout = ''
    this.#stderr = ''
    this.#onChange = (error) => {
      const [, stdout, exitCode = ''] = this.#stdout.split(mark)
      const [stderr = '', afterStderr] = this.#stderr.split(mark)
      const isComplete = exitCode.endsWith('\n') && afterStderr !== undefined
      if (!isComplete && this.isOpen) return
      if (stdout === undefined) resolve(null)
      else if (error !== undefined) reject(error)
      else
        resolve({
          exitCode: isComplete ? Number(exitCode) : killedCode,
          stdout: decode(stdout),
          stderr: decode(stderr),
        })
    }
    this.#closeAfter(limitMs, () => reject(new DockerTimeoutError(what, limitMs)))
    this.#socket.ref()
    const words = argv.map(shellQuote).join(' ')
    this.#socket.write(`printf ${mark}; (exec ${words}) </dev/null; echo ${mark}$?; printf ${mark} >&2\n`)
    return promise.finally(() => {
      this.#socket.unref()
      this.#closeAfter(idleMs)
    })
  }

  close(): void {
    this.isOpen = false
    clearTimeout(this.#timer)
    this.#socket.destroy()
  }

  #closeAfter(ms: number, beforeClose = (): void => {}): void {
    clearTimeout(this.#timer)
    const close = (): void => {
      beforeClose()
      this.close()
    }
    this.#timer = setTimeout(close, ms).unref()
  }
}

export class PodShells {
  /** The shells without a command, by container ID. */
  readonly #idle = new Map<string, Shell[]>()

  /** Like `runInContainer`, for firedrill's own commands, which print little and leave no process behind. */
  async run(container: Dockerode.Container, command: Command): Promise<ProcessResult> {
    const idle = this.#idle.get(container.id) ?? []
    this.#idle.set(container.id, idle)
    const reused = idle.pop()
    if (reused?.isOpen === false) return this.run(container, command)
    const shell = reused ?? (await Shell.open(container))
    const result = await shell.run(command)
    idle.push(shell)
    if (result !== null) return result
    // Another process may have restarted the pod since the previous command.
    return reused === undefined ? { exitCode: killedCode, stdout: '', stderr: '' } : this.run(container, command)
  }

  close(): void {
    for (const shells of this.#idle.values()) for (const shell of shells.splice(0)) shell.close()
  }
}
