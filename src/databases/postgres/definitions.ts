// Divides the output of pg_dump and pg_dumpall into named definitions.
import type { Contents, Definition } from '../contents.ts'
import { withoutRewording } from './rewording.ts'

/** The table to which a relation belongs, or else the relation itself, such as a view. */
export interface Owner {
  readonly name: string
  readonly tableId: string | undefined
}

export interface DumpedDatabase {
  readonly name: string
  /** Begins the names of its objects. It is empty for the URL's database. */
  readonly qualifier: string
  /** By the qualified name of a relation, as pg_dump writes it. */
  readonly owners: ReadonlyMap<string, Owner>
}

interface Entry {
  readonly tag: string
  readonly type: string
  readonly schema: string
  readonly lines: string[]
}

const heading = /^-- Name: (?<tag>.*); Type: (?<type>[A-Z ]+); Schema: (?<schema>.*); Owner: /
/** Lines that are random, or that depend on the order of the entries. */
const noise = /^(--|-- PostgreSQL database dump complete|\\(un)?restrict .*|SET default_(tablespace|with_oids) = .*|)$/
const accessMethodSetting = 'SET default_table_access_method = '
const identifier = String.raw`(?:"(?:[^"]|"")+"|[a-z_][\w$]*)`
/** The first qualified name in an entry is that of its object. Only a routine's name is followed by a parenthesis. */
const qualifiedName = new RegExp(String.raw`(?<= )${identifier}\.${identifier}\(?`)
/** The tags of these entries consist of the table and the object. */
const partsOfTable = new Set(['CHECK CONSTRAINT', 'CONSTRAINT', 'FK CONSTRAINT', 'POLICY', 'RULE', 'TRIGGER'])
/** The tags of these entries consist of an object's type and its name. */
const attachments: Readonly<Record<string, string>> = {
  ACL: 'set of grants on',
  COMMENT: 'comment on',
  'SECURITY LABEL': 'security label on',
}
const phrases: Readonly<Record<string, string>> = {
  DATABASE: 'definition of the database',
  'DATABASE PROPERTIES': 'configuration of the database',
  'DEFAULT ACL': 'set of default privileges on',
  'INDEX ATTACH': 'attachment of the index',
  'ROW SECURITY': 'row security of',
  'SEQUENCE OWNED BY': 'ownership of the sequence',
  TABLE: 'definition of',
  'TABLE ATTACH': 'attachment of the partition',
}

const unquote = (name: string): string => name.replaceAll('"', '')

function describeEntry({ tag, type, schema, lines }: Entry, database: DumpedDatabase): Definition {
  const id = JSON.stringify([database.name, schema, type, tag])
  const relation = qualifiedName.exec(lines.slice(1).join('\n'))?.[0] ?? ''
  const owner = database.owners.get(relation)
  const prefix = database.qualifier + (schema === 'public' || schema === '-' ? '' : `${schema}.`)
  const define = (label: string, name: string): Definition => ({ id, label, name, ...owner })
  const nameIn = (text: string): string => prefix + unquote(text).replace(/\(.*/, '')

  if (type.startsWith('DATABASE')) return define(`${phrases[type]} ${tag}`, tag)
  if (type in attachments) {
    const [, kind = '', object = tag] = /^([A-Z ]+) (.*)/.exec(tag) ?? []
    const name = kind === 'DATABASE' ? database.name : nameIn(object)
    const article = kind === 'TABLE' || kind === 'COLUMN' ? '' : `the ${kind.toLowerCase()} `
    return define(`${attachments[type]} ${article}${name}`, name)
  }
  const table = unquote(relation).slice(schema.length + 1)
  const part = tag.slice(table.length + 1)
  if (type === 'DEFAULT') return define(`default of ${prefix}${table}.${part}`, prefix + table)
  if (partsOfTable.has(type))
    return define(`${type.replace(/^\w+ /, '').toLowerCase()} ${part} on ${prefix}${table}`, prefix + table)
  const name = nameIn(tag.replace(/^DEFAULT PRIVILEGES FOR (.*)/, (_tag, objects: string) => objects.toLowerCase()))
  return define(`${phrases[type] ?? type.toLowerCase()} ${name}`, name)
}

/** @param dump the lines of `pg_dump --schema-only --create` */
export function defineObjects(dump: readonly string[], database: DumpedDatabase, contents: Contents): void {
  const entries: Entry[] = []
  let accessMethod = ''
  for (const line of dump) {
    const { tag, type = '', schema = '' } = heading.exec(line)?.groups ?? {}
    // The heading has the owner and the tablespace. The access method is set only where it changes.
    if (tag !== undefined) entries.push({ tag, type, schema, lines: [type === 'TABLE' ? line + accessMethod : line] })
    else if (line.startsWith(accessMethodSetting)) accessMethod = line
    else if (!noise.test(line)) entries.at(-1)?.lines.push(line)
  }
  for (const entry of entries) {
    const definition = describeEntry(entry, database)
    // Grants are listed in the order in which they were made.
    if (entry.type.endsWith('ACL')) for (const line of entry.lines) contents.define(definition, line)
    else contents.define(definition, entry.lines[0] + withoutRewording(entry.lines.slice(1).join('\n')))
  }
}

const roleStatement = new RegExp(`^(?:CREATE|ALTER|COMMENT ON) ROLE (${identifier})`)
const grantStatement = new RegExp(`^GRANT .* TO (${identifier})`)

/** @param dump the lines of `pg_dumpall --globals-only` */
export function defineGlobals(dump: readonly string[], contents: Contents): void {
  for (const line of dump) {
    if (/^(--|SET |\\|$)/.test(line)) continue
    const role = roleStatement.exec(line)?.[1]
    const grantee = grantStatement.exec(line)?.[1]
    let label = 'global configuration'
    if (role !== undefined) label = `role ${unquote(role)}`
    else if (grantee !== undefined) label = `set of grants to the role ${unquote(grantee)}`
    // A new server salts the same password differently.
    const text = line.replace(/ PASSWORD '[^']*'/, ' PASSWORD')
    contents.define({ id: label, label, name: unquote(role ?? grantee ?? 'global') }, text)
  }
}
