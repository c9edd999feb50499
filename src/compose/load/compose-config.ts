// Runs `docker compose config`, and reads its output.
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseDocument, visit } from 'yaml'
import { composeCli } from '#world/docker/compose.ts'
import type { ProcessResult } from '#util/child-process.ts'
import { mapStrings } from '#util/json-strings.ts'
import { type ComposeProject, composeProject } from './compose-model.ts'
import type { Variables } from './source-file.ts'

export interface ConfigRequest {
  /** The project's folder, which has its `.env`. */
  readonly folder: string
  /** Absolute; later files override earlier ones. */
  readonly paths: readonly string[]
  readonly environment: Variables
  /** The variables whose values Compose should report. */
  readonly probed: readonly string[]
  /** The contents of the files, so that a result is not reused after an edit. */
  readonly contents: unknown
}

export interface Config {
  readonly project: ComposeProject
  /** The probed variables that are set. */
  readonly values: Variables
  /** True for Compose 1.29, which also prints the services of inactive profiles. */
  readonly hasInactiveServices: boolean
}

export interface ConfigResult {
  /** Undefined if Compose rejects the files. */
  readonly config: Config | undefined
  /** It may quote the values of variables. */
  readonly stderr: string
}

/** A service that receives the probed variables, so that Compose prints them. Compose 1.29 has no option for that. */
const probe = 'firedrill-variables'

/** One command loads a topology many times, and Compose 1.29 takes a second to start. */
const results = new Map<string, Promise<ProcessResult>>()

async function runWithProbe({ folder, paths, environment, probed }: ConfigRequest): Promise<ProcessResult> {
  if (probed.length === 0) return composeCli.config(paths, environment, folder)
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'firedrill-'))
  const path = join(temporary.path, 'variables.json')
  const service = { image: probe, network_mode: 'none', environment: probed }
  await writeFile(path, JSON.stringify({ services: { [probe]: service } }))
  return await composeCli.config([...paths, path], environment, folder)
}

function parseOutput(output: string): Config {
  const document = parseDocument(output)
  // Compose 1.29 writes YAML 1.1, in which text such as 089 and 12e3 needs no quotes.
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === 'number' && !/^-?(0|[1-9]\d*)(\.\d+)?$/.test(node.source!)) node.value = node.source
    },
  })
  const data: unknown = mapStrings(document.toJS({ maxAliasCount: -1 }), (text) => text.split('$$').join('$'))
  const project = composeProject.parse(data)
  const { [probe]: receiver, ...services } = project.services
  const values = Object.entries(receiver?.environment ?? {}).filter(([, value]) => value !== null)
  return {
    project: { ...project, services },
    values: Object.fromEntries(values) as Variables,
    hasInactiveServices: document.has('version'),
  }
}

/** Needs Docker Compose, but no daemon. @throws EnvironmentError if Compose is missing and cannot be installed */
export async function readConfig(request: ConfigRequest): Promise<ConfigResult> {
  const key = JSON.stringify(request)
  if (!results.has(key)) results.set(key, runWithProbe(request))
  const { exitCode, stdout, stderr } = await results.get(key)!
  if (exitCode !== 0) results.delete(key)
  return { config: exitCode === 0 ? parseOutput(stdout) : undefined, stderr }
}
