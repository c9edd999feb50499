// Removes from the text of a definition what differs between a server and another one that has loaded its dump.

const quoted = String.raw`'(?:[^'\\]|\\[^])*'|"(?:[^"\\]|\\[^])*"|${'`[^`]*`'}`

/** Replaces a pattern, except in string literals and quoted names. */
function replaceInCode(text: string, pattern: RegExp, replacement: string): string {
  const either = new RegExp(`(${quoted})|${pattern.source}`, 'g')
  return text.replaceAll(either, (_match, literal: string | undefined) => literal ?? replacement)
}

/** The client that loads a dump drops the comments of a routine, a trigger or an event. */
export function withoutComments(body: string): string {
  return replaceInCode(body, /(?:\s|#.*|--(?=\s).*|\/\*[^]*?\*\/)+/, ' ').trim()
}

/** MySQL records the session's character set in each string literal, as in `_latin1'a'`. */
export function withoutSessionCharset(text: string): string {
  return replaceInCode(text, /\b_(?:utf8\w*|latin1|ascii)(?=')/, '')
}

/** A new server salts the same password differently. The columns of a grant are in no fixed order. */
export function normalizeAccount(statement: string): string {
  return statement
    .replaceAll(new RegExp(String.raw` (AS|USING|PASSWORD) (?:${quoted}|0x[\dA-F]+)+`, 'g'), ' $1')
    .replaceAll(/(?<= \()[^()]+(?=\))/g, (columns) => columns.split(', ').toSorted().join(', '))
}

export interface TablePart {
  /** Such as `index by_date`. It is absent for the columns and options. */
  readonly label?: string
  readonly text: string
}

/** Divides the result of SHOW CREATE TABLE. Its indexes and constraints have no fixed order. */
export function splitTable(statement: string): readonly TablePart[] {
  const collation = /^\).* COLLATE=(\w+)/m.exec(statement)?.[1] ?? ''
  // After a restore, a column may state the character set that its collation implies, and the table's own collation.
  const implied = new RegExp(
    String.raw`(?: CHARACTER SET \w+)? COLLATE ${collation}\b| CHARACTER SET \w+(?= COLLATE )| AUTO_INCREMENT=\d+`,
  )
  const parts: TablePart[] = []
  const remainder: string[] = []
  for (const line of replaceInCode(withoutSessionCharset(statement), implied, '').split('\n')) {
    const text = line.replace(/,$/, '')
    const [, keyword, name] = /^ {2}(?:[A-Z]+ )?(KEY|CONSTRAINT) `(.*?)` /.exec(text) ?? []
    if (name === undefined) remainder.push(text)
    else parts.push({ label: `${keyword === 'KEY' ? 'index' : 'constraint'} ${name}`, text })
  }
  return [{ text: remainder.join('\n') }, ...parts]
}
