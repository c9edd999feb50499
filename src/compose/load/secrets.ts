// Finds a compose stack's secrets by their origin: env files, the shell, and the top-level `secrets`.
import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { messageOf } from '#util/errors.ts'
import {
  findSecrets,
  findVariableSecrets,
  isDistinctive,
  isSensitiveName,
  type Variable,
  withPublicNames,
} from '#util/secrets.ts'
import { findWorkloadSecrets } from '#util/workload-secrets.ts'
import type { SourceFile } from '#plan/files/source-file.ts'
import { type ComposeProject, otherNames } from './compose-model.ts'
import { entriesOf, findFileSecrets } from './file-secrets.ts'
import { displayPath, interpolate, reject, type Variables, withBraces } from './source-file.ts'
import type { Sources } from './sources.ts'
import { certificate } from './tls-files.ts'
import { isCommand, type TopologySettings } from './topology-schema.ts'

/** The limit on the list of secrets. It reaches containers as base64 in one variable, which Linux limits to 128 KiB. */
export const maxListBytes = 90_000
const alternative = 'or mount it under "volumes", where only recognizable secrets are redacted.'

export interface StackSources {
  readonly settings: TopologySettings
  readonly outline: Sources & { readonly project: ComposeProject; readonly grantedVariables: Variables }
}

interface SecretSources extends StackSources {
  readonly file: SourceFile
  /** The variables from `.env` and the shell that the stack or the topology refers to. */
  readonly external: Variables
}

function envFileEntries({ envFiles }: Sources): readonly Variable[] {
  return envFiles.flatMap(entriesOf)
}

/** The secrets that are known without a topology, and even if Compose rejects the files. */
export function findSourceSecrets(sources: Sources, variables: Variables): readonly string[] {
  const stated = sources.environments
    .flatMap((block) => Object.entries(block))
    .filter(([name]) => isSensitiveName(name))
    .map(([name, value]): Variable => [name, value && interpolate(withBraces(value), variables)])
  const referenced = sources.variables.map((name): Variable => [name, variables[name]])
  const secrets = [
    ...findSecrets(sources.files.map(({ data }) => data)),
    ...findVariableSecrets([...envFileEntries(sources), ...stated, ...referenced], sources.serviceNames),
  ]
  return withPublicNames(secrets, sources.serviceNames)
}

export function publicNamesOf({ settings, outline }: StackSources): readonly string[] {
  return [
    ...outline.serviceNames,
    ...Object.keys(settings.regions ?? {}),
    ...Object.values(outline.project.services).flatMap((service) => [...otherNames(service), service.image ?? '']),
  ]
}

const nameVariable = /(^|_)(PG)?(HOSTS?|HOSTNAME|DOMAIN|USER|USERNAME|DB|DATABASE|NAME)$/i

/** The names of services, and the plain words in the names of images, hosts, users and databases. */
export function publicWordsOf(stack: StackSources): readonly string[] {
  const names = publicNamesOf(stack)
  const values = Object.values(stack.outline.project.services)
    .flatMap(({ environment }) => Object.entries(environment))
    .flatMap(([name, value]) => (nameVariable.test(name) && !isSensitiveName(name) ? (value ?? []) : []))
  const words = [...names, ...values.filter((value) => !value.includes('@'))].flatMap((name) => name.split(/[/:.,]/))
  return [...names, ...words.filter((word) => !isDistinctive(word))]
}

/** @throws RunbookInvalid if a secret file is unreadable, or the secrets are too large */
export function findStackSecrets({ file, settings, outline, external }: SecretSources): readonly string[] {
  const services = Object.values(outline.project.services)
  const inEnvFiles = envFileEntries(outline).filter(([name, value]) => settings.environment[name] !== value)
  const stated = JSON.stringify(outline.files.map(({ data }) => data))
  // Compose may have read env files that `Sources` misses, such as those of an `include`.
  const isFromEnvFile = (name: string): boolean =>
    !Object.hasOwn(settings.environment, name) &&
    (inEnvFiles.some(([known]) => known === name) || !['"', '='].some((end) => stated.includes(`"${name}${end}`)))
  const inServices = services
    .flatMap(({ environment }) => Object.entries(environment))
    .filter(([name]) => isSensitiveName(name) || isFromEnvFile(name))
  const contents = Object.values(outline.project.secrets).map(({ file: path, environment: name = '' }) =>
    path === undefined ? (outline.grantedVariables[name] ?? '') : readSecretFile(file, path),
  )
  // A service may log one field of a JSON, YAML or password file.
  const fields = contents.flatMap((text) => text.split(/[\s"'=:,<>]+/)).map((field): Variable => ['', field])
  const expanded = inEnvFiles.map(([name, value]): Variable => [name, interpolate(value ?? '', external)])
  const publicNames = publicNamesOf({ settings, outline })
  const secrets = new Set([
    ...findSecrets([{ ...settings, workload: null, setup: null }, services]),
    ...findWorkloadSecrets(settings.workload),
    ...settings.setup.flatMap((step) =>
      isCommand(step) ? findSecrets({ command: step.command }) : findWorkloadSecrets({ step }),
    ),
    ...contents.flatMap((text) => findFileSecrets(text)),
    ...findVariableSecrets([...expanded, ...Object.entries(external), ...inServices, ...fields], publicNames),
    ...contents.filter(Boolean),
  ])
  if (Buffer.byteLength(JSON.stringify([...secrets])) > maxListBytes)
    reject(file, ['compose'], `the secrets and env files are too large to redact. Shorten the largest, ${alternative}`)
  return [...secrets]
}

/**
 * Reads a secret's file. Omits certificates, which are public, and returns binary data as base64. Compose reports a
 * missing file.
 */
function readSecretFile(topologyFile: SourceFile, path: string): string {
  if (!existsSync(path)) return ''
  try {
    const bytes = readFileSync(path)
    return isUtf8(bytes) ? bytes.toString().replaceAll(certificate, '').trim() : bytes.toString('base64')
  } catch (error) {
    const problem = `cannot read the secret ${displayPath(path)} to redact it (${messageOf(error)})`
    return reject(topologyFile, ['compose'], `${problem}. Make it a readable file, ${alternative}`)
  }
}
