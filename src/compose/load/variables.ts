// The variables of a compose project. Only Docker Compose interprets `.env`; this file finds out what to ask it.
import { join } from 'node:path'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { readConfig } from './compose-config.ts'
import { reasonWithoutValues, refuseEnvFile } from './env-errors.ts'
import { ExpansionBudget } from './expansion.ts'
import { displayPath, type Variables } from './source-file.ts'

export class ProjectVariables {
  readonly folder: string
  /** The shell's and the topology's variables, which override `.env`. */
  readonly environment: Variables
  /** The names that `.env` may define and `environment` does not. Compose reports any surplus name as unset. */
  readonly candidates: readonly string[]
  readonly #text: string

  /** @throws RunbookInvalid if `.env` is not UTF-8, or expands to too much text */
  constructor(folder: string, environment: Variables) {
    this.folder = folder
    this.environment = environment
    this.#text = new ExpansionBudget(environment).readEnvFile(join(folder, '.env'))
    const names = new Set(this.#text.match(/(?<![\w.-])[A-Z_][\w.-]*(?=['"]?\s*[=:])/gi))
    this.candidates = [...names].filter((name) => environment[name] === undefined)
  }

  /** Returns all variables, given the values that Compose has reported for the `candidates`. */
  with(values: Variables): Variables {
    return { ...this.environment, ...values, PWD: this.folder }
  }

  /**
   * Returns variables that include the wanted ones, if those are set. Starts Compose only if `.env` may define one.
   * @throws RunbookInvalid
   */
  async read(wanted: readonly string[]): Promise<Variables> {
    const { folder, environment, candidates } = this
    if (!wanted.some((name) => candidates.includes(name))) return this.with({})
    const { config, stderr } = await readConfig({
      folder,
      paths: [],
      environment,
      probed: candidates,
      contents: this.#text,
    })
    if (config !== undefined) return this.with(config.values)
    refuseEnvFile(stderr)
    const reason = reasonWithoutValues(stderr, [this.#text], '')
    throw new RunbookInvalid([`${displayPath(join(folder, '.env'))}: Docker Compose rejects the file: ${reason}`])
  }
}
