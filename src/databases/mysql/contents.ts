// Lists the contents of a MySQL or MariaDB server from its catalog.
import type { Contents, Definition, ListContents } from '../contents.ts'
import { account } from './replication.ts'
import { normalizeAccount, splitTable, withoutComments, withoutSessionCharset } from './rewording.ts'
import { type Query, queryOf, Session } from './session.ts'
import { mysqlColumns } from './tables.ts'

const quoteName = (name: string): string => `\`${name.replaceAll('`', '``')}\``
const quoteAll = (...names: readonly string[]): string => names.map(quoteName).join('.')

/** The system's databases, and firedrill's own. */
const otherSchemas = ['mysql', 'sys', 'information_schema', 'performance_schema', 'firedrill_failover']
const isAppSchema = (column: string): string => `${column} NOT IN ('${otherSchemas.join("', '")}')`
/** The workload of a URL without a database of its own has its tables among the system's. */
const isAppTable = `(${isAppSchema('table_schema')}
  OR table_schema = 'mysql' AND table_name IN ('${Object.keys(mysqlColumns).join("', '")}'))`
/** As in a dump, these engines have no rows of their own. */
const foreignEngines = /^(MRG_MyISAM|FEDERATED)$/i
/** Docker's default name for a container. An installation creates accounts for the name of its host. */
const containerName = /^[\da-f]{12}$/
/** Matches the host of an account unless it is an address, a pattern or `localhost`. */
const hostName = /^(?!localhost$)(?![\d.]+$)[^:%_/]+$/

/** Both are whole seconds, so a job that ran in the second in which a manifest began counts as later. */
const readTime = (contents: Contents): Query =>
  queryOf('SELECT UNIX_TIMESTAMP()', ([seconds]) => contents.addTime(1000 * Number(seconds)))
const readLastJob = (contents: Contents): Query =>
  queryOf(
    `SELECT UNIX_TIMESTAMP(CONVERT_TZ(last_executed, time_zone, '+00:00')) FROM information_schema.events
      WHERE last_executed IS NOT NULL`,
    ([seconds]) => contents.addJobRun(1000 * Number(seconds) || 0),
  )

/** Each of its queries of the catalog reports definitions, or adds the queries that do to `details`. */
class Catalog {
  readonly details: Query[] = []
  readonly #contents: Contents
  readonly #ownDatabase: string
  /** The expressions that print each table's rows, by the table's ID. */
  readonly #columns = new Map<string, string[]>()

  constructor(contents: Contents, ownDatabase: string) {
    this.#contents = contents
    this.#ownDatabase = ownDatabase
  }

  queries(): readonly Query[] {
    const schema = [this.#databases(), this.#tableColumns(), this.#tables()]
    return [...schema, this.#routines(), this.#triggers(), this.#events(), this.#accounts()]
  }

  #nameOf(schema: string, object: string): string {
    return schema === this.#ownDatabase ? object : `${schema}.${object}`
  }

  #describe(kind: string, schema: string, object: string): Definition {
    const name = this.#nameOf(schema, object)
    return { id: `${kind} ${quoteAll(schema, object)}`, label: `${kind} ${name}`, name }
  }

  #describePart(kind: string, schema: string, table: string): Definition {
    return { ...this.#describe(kind, schema, table), tableId: quoteAll(schema, table) }
  }

  #databases(): Query {
    const text = `SELECT schema_name, default_collation_name FROM information_schema.schemata
      WHERE ${isAppSchema('schema_name')}`
    return queryOf(text, ([name = '', collation = '']) => {
      const label = `definition of the database ${name}`
      this.#contents.define({ id: label, label, name }, collation)
    })
  }

  /** Unlike `*`, this includes invisible columns, and leaves out the generated ones, which a restore computes again. */
  #tableColumns(): Query {
    const text = `SELECT table_schema, table_name, column_name,
        is_nullable = 'YES' AND data_type RLIKE 'char|text|blob|binary|enum|set|bit'
      FROM information_schema.columns WHERE ${isAppTable} AND IFNULL(generation_expression, '') = ''
      ORDER BY ordinal_position`
    return queryOf(text, ([schema = '', table = '', column = '', isAmbiguous]) => {
      const columns = this.#columns.get(quoteAll(schema, table)) ?? []
      columns.push(quoteName(column))
      // The client prints NULL and the text 'NULL' alike.
      if (isAmbiguous === '1') columns.push(`ISNULL(${quoteName(column)})`)
      this.#columns.set(quoteAll(schema, table), columns)
    })
  }

  #tables(): Query {
    const text = `SELECT table_schema, table_name, table_type, engine FROM information_schema.tables WHERE ${isAppTable}`
    return queryOf(text, ([schema = '', table = '', type = '', engine = '']) => {
      const id = quoteAll(schema, table)
      if (type === 'VIEW' || type === 'SEQUENCE') {
        const definition = this.#describe(type.toLowerCase(), schema, table)
        this.#addDetail(`SHOW CREATE ${type} ${id}`, ([, statement = '']) =>
          this.#contents.define(definition, withoutSessionCharset(statement)),
        )
        return
      }
      this.#addDetail(`SHOW CREATE TABLE ${id}`, ([, statement = '']) => {
        for (const part of splitTable(statement)) {
          const kind = part.label === undefined ? 'definition of' : `${part.label} on`
          this.#contents.define(this.#describePart(kind, schema, table), part.text)
        }
      })
      const columns = this.#columns.get(id)?.join() ?? '1'
      this.details.push({
        text: foreignEngines.test(engine)
          ? 'DO 0'
          : `SELECT ${columns} FROM ${id}${this.#contents.needsOneRow ? ' LIMIT 1' : ''}`,
        begin: () => {
          this.#contents.beginTable({ id, name: this.#nameOf(schema, table), unit: 'row' })
          return this.#contents.addRow
        },
      })
    })
  }

  #routines(): Query {
    const text = `SELECT routine_schema, routine_name, routine_type FROM information_schema.routines
      WHERE ${isAppSchema('routine_schema')}`
    return queryOf(text, ([schema = '', routine = '', type = '']) => {
      const definition = this.#describe(type.toLowerCase(), schema, routine)
      this.#addDetail(`SHOW CREATE ${type} ${quoteAll(schema, routine)}`, ([, mode, statement = '']) =>
        this.#contents.define(definition, `${mode} ${withoutComments(statement)}`),
      )
    })
  }

  #triggers(): Query {
    const text = `SELECT trigger_schema, event_object_table, trigger_name, action_statement,
        action_timing, event_manipulation, action_order, definer, sql_mode
      FROM information_schema.triggers WHERE ${isAppSchema('trigger_schema')}`
    return queryOf(text, ([schema = '', table = '', trigger = '', body = '', ...settings]) => {
      const definition = this.#describePart(`trigger ${trigger} on`, schema, table)
      this.#contents.define(definition, [...settings, withoutComments(body)].join())
    })
  }

  #events(): Query {
    const text = `SELECT event_schema, event_name, event_definition, status, @@read_only, definer, sql_mode, time_zone,
        execute_at, interval_value, interval_field, starts, ends, on_completion, event_comment
      FROM information_schema.events WHERE ${isAppSchema('event_schema')}`
    return queryOf(text, ([schema = '', event = '', body = '', status = '', readOnly = '', ...settings]) => {
      const definition = this.#describe('event', schema, event)
      this.#contents.define(definition, [...settings, withoutComments(body)].join())
      // A replica disables each event that it receives, and a promotion does not enable it.
      const isHeldByReplica = status.includes('SIDE_DISABLED') && readOnly !== '0' && readOnly !== 'OFF'
      const state = isHeldByReplica ? null : String(status === 'ENABLED')
      this.#contents.define({ ...this.#describe('status of the event', schema, event), parentId: definition.id }, state)
    })
  }

  #accounts(): Query {
    const text = `SELECT user, host, @@hostname, @@skip_name_resolve /*M! , is_role */ FROM mysql.user
      WHERE user <> '${account.user}'`
    return queryOf(text, ([user = '', host = '', hostname = '', skipsNames, isRole]) => {
      const quoted = isRole === 'Y' ? quoteName(user) : `${quoteName(user)}@${quoteName(host)}`
      const subject = isRole === 'Y' ? `role ${user}` : `account ${user}@${host}`
      const own = { id: subject, label: subject, name: user }
      const grants = { id: `grants ${subject}`, label: `set of grants to the ${subject}`, name: user, parentId: own.id }
      const show = (statement: string, definition: Definition): void =>
        this.#addDetail(statement, ([line = '']) => this.#contents.define(definition, normalizeAccount(line)))
      const isLocal = host === hostname.toLowerCase() || containerName.test(host)
      if (isLocal) for (const definition of [own, grants]) this.#contents.define(definition, null)
      else this.#contents.define(own, '')
      // A server that resolves no names does not load the accounts for them, and cannot show them.
      const isInert = skipsNames === '1' && hostName.test(host)
      if (isLocal || isInert) return
      if (isRole !== 'Y') show(`SHOW CREATE USER ${quoted}`, own)
      show(`SHOW GRANTS FOR ${quoted}`, grants)
    })
  }

  #addDetail(text: string, onRow: (fields: readonly string[]) => void): void {
    this.details.push(queryOf(text, onRow))
  }
}

export const listContents: ListContents = async (server, contents) => {
  const session = await Session.open(server)
  const catalog = new Catalog(contents, server.url.path)
  await session.run([readTime(contents), ...catalog.queries()])
  await session.run([...catalog.details, readLastJob(contents), readTime(contents)])
}
