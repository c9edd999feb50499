// Finds the secrets in a configuration file of any common format.
import { parseAllDocuments } from 'yaml'
import { findSecrets, isDistinctive, type Variable } from '#util/secrets.ts'

/** YAML includes JSON. A file without an extension may be either. */
const yamlFile = /^[^.]*$|\.(ya?ml|json)\b/i
const sourceFile = /\.([cm]?[jt]s|py|rb|php|lua|exs?)$/
const expression = /^[\w$]+[.([:-]/
/** Unlike `parseEnv`, Compose accepts `NAME: value` and an unquoted `#`. Its errors quote lines that have no name. */
const entry =
  /^[ \t]*(?![\s#]|[A-Z_]+$)(?:(?:export +)?([\w.-]+) *[=:] *)?(?:"((?:\\.|[^"\\])*)"|'([^']*)'|(.*?)(?: #.*)?$)/gm
/** A line of libpq's .pgpass, or of PgBouncer's userlist.txt. */
const passwordLine = /(?<=^[^\s:#]+:(?:\d+|\*):[^\s:]+:[^\s:]+:).+|(?<=^"[^"\n]+" ")[^"\n]+/gm
const xmlEntities = { lt: '<', gt: '>', quot: '"', apos: "'", amp: '&' }

/** Reads an env file, and also the lines of INI, TOML and properties files. */
export function entriesOf(text: string): readonly Variable[] {
  return [...text.matchAll(entry)].map(([, name = '', ...forms]) => [name, forms.join('').trim()])
}

function parseYaml(text: string): unknown {
  try {
    const documents = parseAllDocuments(text, { schema: 'failsafe', uniqueKeys: false, logLevel: 'silent' })
    // A copy as JSON fails on a circular alias.
    return JSON.parse(JSON.stringify(documents.filter(({ errors }) => errors.length === 0)))
  } catch {
    // The file's lines are searched too.
    return null
  }
}

function decodeXml(text: string): string {
  return Object.entries(xmlEntities).reduce((rest, [name, sign]) => rest.replaceAll(`&${name};`, sign), text)
}

/** Omits short and ordinary values. They are still removed where a log has their name. */
export function findFileSecrets(text: string, fileName = ''): readonly string[] {
  const entries = entriesOf(text).map(([name, value]) => ({ [name]: value }))
  // A file such as db_password.txt contains only the value.
  const whole = /^\S+\s*$/.test(text) ? { [fileName.replace(/\.txt$/, '')]: text.trim() } : null
  const data = yamlFile.test(fileName) ? parseYaml(text) : null
  const found = [...[text, entries, data, whole].flatMap(findSecrets), ...(text.match(passwordLine) ?? [])]
  const isCode = (value: string): boolean =>
    sourceFile.test(fileName) && expression.test(value) && !text.includes(`'${value}`) && !text.includes(`"${value}`)
  return found.flatMap((value) => [value, decodeXml(value)]).filter((value) => isDistinctive(value) && !isCode(value))
}
