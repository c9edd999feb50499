// Removes passwords from error messages that quote the user's input. Such a password may contain any character, and the
// message may have escaped, split or truncated it, so these rules redact more than the rules for logs.
import { normalize } from 'node:path'
import { toPrintable } from '#schema/names.ts'
import { secrecyOf } from '#util/secret-patterns.ts'
import { isDistinctive, redactor } from '#util/secrets.ts'

/** The most passwords to redact. Each one costs a pass over the message. */
const maxPasswords = 20

/** `prefix` is the text before the password, such as `/app:` or `password=`. */
type Password = Readonly<{ prefix: string; value: string }>

function passwordsIn(argument: string): readonly Password[] {
  const login = /(\/?(?<![\w.%-])[\w.%-]*:)(?!\/\/)(.+)@/s.exec(argument)
  const parameters = [...argument.matchAll(/(?<![\w.-])([\w.-]+=)(?=(.*?)(?:&\w+=|$))/gs)]
  const matches = parameters.filter(([name]) => secrecyOf(name) === 'certain')
  if (login !== null) matches.unshift(login)
  return matches.map(([, prefix = '', value = '']) => ({ prefix, value }))
}

function commonLength(left: string, right: string): number {
  let length = 0
  while (length < left.length && left[length] === right[length]) length += 1
  return length
}

/**
 * Redacts a password, or a truncated start of it. Only text after the password's prefix is replaced, because the
 * password may be an ordinary word that also occurs elsewhere.
 */
function removePassword(text: string, { prefix, value }: Password): string {
  const forms = [value, JSON.stringify(value).slice(1, -1), normalize(value)].flatMap((raw) => [raw, toPrintable(raw)])
  const [first, ...parts] = text.split(prefix)
  const redacted = parts.map((part) => {
    const length = Math.max(...forms.map((form) => commonLength(form, part)))
    const isOtherWord = length < value.length && /^\w\w/.test(part.slice(length - 1))
    return length === 0 || isOtherWord ? part : `***${part.slice(length)}`
  })
  return [first, ...redacted].join(prefix)
}

/** Matches text that is no password: a port, a variable, or a placeholder in a hint. */
const notPassword = String.raw`\d+(?:[/,;?)"'.:][^\s@]*)?(?:\s|$)|\$\{|\*{3}[@…]|(?:port|PORT)\b`
/**
 * Patterns for passwords in URLs. Group 1 is the text before the password. The second slash of `://` is optional,
 * because path normalization removes it if a URL was mistaken for a path.
 */
const urlPasswords = [
  new RegExp(String.raw`(\w://?[^\s:/"[]{0,100}:)(?!${notPassword})(?:(?:(?!://).){1,1000}(?=[@…])|[^\s"]+)`, 'g'),
  /([?&]\w{0,20}(?:password|pwd|secret|token)=)(?!\*{3}|\$\{).+?(?=&\w+=|(?<!\\)"(?:[\s,.)]|$)|$)/gim,
]

/** @param argv the command line, whose passwords are known exactly */
export function redactError(message: string, argv: readonly string[]): string {
  const passwords = argv.flatMap(passwordsIn).slice(0, maxPasswords)
  const known = passwords.reduce(removePassword, message)
  const text = urlPasswords.reduce((rest, pattern) => rest.replace(pattern, '$1***'), known)
  const parts = passwords.flatMap(({ value }) => [value, ...value.split(/[^\p{L}\d]+/u)])
  return redactor(parts.filter(isDistinctive))(text)
}
