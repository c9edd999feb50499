// A temporary copy of an example, and the world in which one checkout drills it.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { printNotice } from '#cli/shared.ts'
import { messageOf } from '#util/errors.ts'
import { checkout as ownRoot } from '#world/host/checkout.ts'
import type { Checkout } from './checkout.ts'
import { TimedProcess } from './timed-process.ts'

const commandsWithoutWorld = ['--help', 'init', 'validate', 'plan', 'report', 'watch']

export class Project {
  readonly checkout: Checkout
  readonly #copy = mkdtempSync(join(tmpdir(), 'firedrill-bench-'))
  readonly #folder: string
  readonly #world: string
  readonly #signal: AbortSignal
  #mayHaveWorld = false

  /** @param example a folder of `examples/`. Both checkouts get that of this one, so that they drill the same app. */
  constructor(checkout: Checkout, example: string, signal: AbortSignal) {
    this.checkout = checkout
    this.#folder = join(this.#copy, example)
    this.#world = `bench-${process.pid}-${checkout.side}`
    this.#signal = signal
    // An example builds images from the folders beside it.
    cpSync(join(ownRoot, 'examples'), this.#copy, { recursive: true, filter: (path) => basename(path) !== 'drills' })
  }

  read(path: string): string {
    return readFileSync(join(this.#folder, path), 'utf8')
  }

  write(path: string, text: string): void {
    writeFileSync(join(this.#folder, path), text)
  }

  /** Starts the checkout's launcher in the example's folder. */
  start(command: string, ...options: readonly string[]): TimedProcess {
    const argv = [command, ...options]
    if (!commandsWithoutWorld.includes(command)) {
      argv.splice(argv.includes('--') ? argv.indexOf('--') : argv.length, 0, '--world', this.#world)
      this.#mayHaveWorld = true
    }
    return new TimedProcess([this.#launcher, ...argv], this.#folder, this.#signal)
  }

  /** Reports a failure instead of throwing it, so that the other projects are removed too. */
  async remove(): Promise<void> {
    if (this.#mayHaveWorld) {
      const down = new TimedProcess([this.#launcher, 'down', '--world', this.#world], this.#folder)
      await down.exitsWith(0).catch((error: unknown) => {
        if (!down.output.includes(`world ${this.#world} does not exist`)) printNotice(messageOf(error))
      })
    }
    rmSync(this.#copy, { recursive: true, force: true })
  }

  get #launcher(): string {
    return join(this.checkout.root, 'firedrill')
  }
}
