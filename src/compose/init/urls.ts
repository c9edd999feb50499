// Derives the URLs of a database from a compose file. They refer to secrets only through variables.
import type { DraftHints } from '#databases/database.ts'
import { findScheme } from '#databases/registry.ts'
import type { Redact } from '#util/secrets.ts'
import { adminPasswordVariable, findLockedAdministrator } from '../load/administrator.ts'
import type { Variables } from '../load/source-file.ts'
import { type Candidate, type Group, textOf } from './candidates.ts'

export interface Context {
  readonly all: Group
  /** The value that `${NAME}` would have in the topology. */
  readonly variables: Variables
  readonly redact: Redact
}

/** A drafted value. If `question` is set, the key is left open for the user, and `value` is only an example. */
export interface Answer {
  readonly value: string
  readonly question?: string | undefined
}

/** Empty unless the kind is a database with a driver. */
export const draftHints = (kind: Candidate['kind']): DraftHints => findScheme(kind)?.database.init ?? {}

/** `SERVICE`, or `SERVICE:PORT` if its configuration states a port. */
export function addressOf({ service, kind, text }: Candidate): string {
  const pattern = kind === 'sentinel' ? /SENTINEL_PORT(?:_NUMBER)?=(\d+)/ : draftHints(kind).port
  const port = pattern?.exec(text)?.[1] ?? /(?:--|^)port[ =]+([1-9]\d*)/m.exec(text)?.[1]
  return port === undefined ? service : `${service}:${port}`
}

/** The first of the variables that a member sets, directly or through `NAME_FILE`. */
function findVariable({ variables }: Context, members: Group, names: readonly string[] = []) {
  for (const name of names)
    for (const { environment } of members.map(({ settings }) => settings)) {
      if (typeof environment[name] === 'string') return { name, value: environment[name] }
      if (`${name}_FILE` in environment) return { name, value: variables[name] }
    }
  return undefined
}

/** The password in an option, which a shell may read from the file that a variable `NAME_FILE` names. */
function readPasswordOption(members: Group, option: string) {
  const file = /^\$\((?:cat +|< *)"?([^\s")]+)/.exec(option)?.[1]
  if (file === undefined) return { name: '', value: option }
  for (const { settings, variables } of members)
    for (const [key, path] of Object.entries(settings.environment)) {
      const name = key.replace(/_FILE$/, '')
      if (path === file && name !== key) return { name, value: variables[name] }
    }
  return { name: '', value: undefined }
}

/** Returns '' if the database needs no password, and null if no variable has it. */
function passwordReference(context: Context, members: Group): string | null {
  const [hints, text] = [draftHints(members[0]!.kind), textOf(members)]
  const option = hints.passwordOption?.exec(text)?.[1]
  const stated =
    option === undefined
      ? findVariable(context, members, hints.variables?.password)
      : readPasswordOption(members, option)
  const needsNone = hints.noPassword?.test(text) ?? true
  if (stated === undefined) return needsNone ? '' : null
  // An empty password usually comes from a variable that the user has yet to set.
  if (stated.value === '') return needsNone ? null : `:\${${stated.name}}`
  // Another variable may have the same value by coincidence, as POSTGRES_USER often does.
  const names = [stated.name, ...Object.keys(context.variables).filter((name) => /pass|pw|secret|auth/i.test(name))]
  const name = names.find((other) => stated.value !== undefined && context.variables[other] === stated.value)
  return name === undefined ? null : `:\${${name}}`
}

/** Undefined unless the administrator has a password variable of its own. */
function findAdminVariable(context: Context, members: Group): string | undefined {
  if (members.every(({ source, settings }) => findLockedAdministrator(source, settings))) return adminPasswordVariable
  const stated = findVariable(context, members, draftHints(members[0]!.kind).adminPassword)
  return stated?.value && context.variables[stated.name] === stated.value ? stated.name : undefined
}

/** @param members servers with a built-in driver @param hosts replaces their addresses */
export function databaseUrl(context: Context, members: Group, hosts = members.map(addressOf).join(',')): Answer {
  const { kind, service, settings } = members[0]!
  const hints = draftHints(kind)
  const nameFrom = (names?: readonly string[]): string | undefined => {
    const { name, value = '' } = findVariable(context, members, names) ?? {}
    if (name === undefined) return undefined
    return /^[\w-]+$/.test(value) && context.redact(value) === value ? value : `\${${name}}`
  }
  const password = passwordReference(context, members)
  // Prefer the administrator's login for a single server, because emulating its failover needs those privileges.
  const admin = members.length === 1 || password === null ? findAdminVariable(context, members) : undefined
  const user = nameFrom(hints.variables?.user) ?? hints.userOfImage?.(settings.image ?? '') ?? hints.defaultUser ?? ''
  const login = admin === undefined ? user + (password ?? ':${DB_PASSWORD}') : `${hints.defaultUser}:\${${admin}}`
  const isKnown = admin !== undefined || password !== null
  const database = nameFrom(hints.variables?.database) ?? hints.defaultDatabase
  return {
    value: `${kind}://${login && `${login}@`}${hosts}${database === undefined ? '' : `/${database}`}`,
    question: isKnown ? undefined : `What is the login for ${service}? Put its password in .env as DB_PASSWORD.`,
  }
}

export function sentinelUrl(context: Context, members: Group, sentinels: Group): Answer {
  const { value, question } = databaseUrl(context, members, sentinels.map(addressOf).join(','))
  const master = /(?:MASTER_(?:SET|NAME)=|sentinel monitor )([\w.-]+)/.exec(textOf(sentinels))?.[1]
  return {
    value: `${value.replace('://', '+sentinel://')}/${master ?? 'mymaster'}`,
    question: question ?? (master === undefined ? 'Which master name do the Sentinels monitor?' : undefined),
  }
}
