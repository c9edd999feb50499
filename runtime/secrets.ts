// Finds the passwords in a compose file, a topology or a runbook, and removes them from logs and reports.
import { unescape } from 'node:querystring'
import { stringsIn } from './json-strings.ts'

const secretName = /(pass(word|wd|phrase)?|pwd|secret|token|authorization|cookie|(api|access|secret)[-_]?key(_base)?)$/i
const inText = [
  /:\/\/[^\s:/@]*:(\S+)@/g,
  /\w:(\S+)@(?:tcp|unix)\(/g,
  /(?:requirepass|masterauth|password|Bearer|Basic)[= ]['"]?([^\s'"&;]+)/gi,
  /(?:password|pwd|secret|token|api[-_]?key|_auth)['"]?(?:=|: ?)(?:'([^']+)'|"([^"]+)"|([^\s'"&;]+))/gi,
  /(?:curl|etcdctl)\b.*?\s(?:-u|--user)[= ]?['"]?[^\s:]+:([^\s'"]+)/g,
  /(?:-cli\b.*?\s(?:-a|--pass|auth|AUTH) |(?:mysql|mariadb).*?\s-p)['"]?([^\s'";]+)/g,
  /authorization: ?(?:\w+ )?([^\s'"]+)/gi,
]
/** Switches such as ALLOW_EMPTY_PASSWORD=yes, and references to variables. */
const notSecret = /^(|yes|no|true|false|on|off|0|1|\$[{(]?[A-Z_]+[})]?)$/

/** Returns the values of keys that are named like passwords, and the passwords in URLs and command lines. */
export function findSecrets(settings: unknown): readonly string[] {
  const strings = stringsIn(settings)
  // An option and its value may be separate items of a command.
  const lines = Map.groupBy(strings, ({ path }) => path.filter((key) => typeof key === 'string').join('.'))
  const text = [...lines.values()].map((items) => items.map((each) => each.text).join(' ')).join('\n')
  const found = [
    ...strings.filter(({ path }) => secretName.test(String(path.at(-1)))).map((each) => each.text),
    ...inText.flatMap((pattern) => [...text.matchAll(pattern)].map(([, ...groups]) => groups.join(''))),
  ]
  return [...new Set(found.flatMap((each) => [each, unescape(each)]))].filter((each) => !notSecret.test(each))
}

export type Redact = (text: string) => string

/** Python and PHP also escape every character outside ASCII. */
function jsonForms(secret: string): readonly string[] {
  const json = JSON.stringify(secret).slice(1, -1)
  return [json, json.replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)]
}

/** Also removes the forms that a secret has in URLs and in JSON. */
export function redactor(secrets: readonly string[]): Redact {
  const forms = secrets.flatMap((each) => [each, encodeURIComponent(each), ...jsonForms(each)])
  // One secret may contain another.
  const longestFirst = [...new Set(forms)].filter(Boolean).toSorted((left, right) => right.length - left.length)
  return (text) => longestFirst.reduce((rest, secret) => rest.replaceAll(secret, '***'), text)
}
