// Groups log lines and error messages that differ only in their variable parts. Browsers load this module too.

const dateNames = /\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)\b/g
/** Matches a whole UUID, because one of its groups may happen to have no digit. */
const uuids = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi
/** Matches a whole ID in Base64, whose `+` and `/` could split off a part without a digit. A path has fewer capitals. */
const base64Ids = /(?<![\w+/])(?=[a-zA-Z+/]*\d)(?=(?:[a-z\d+/]*[A-Z]){5})[a-zA-Z\d+/]{16,}/g

/** Replaces numbers, times, addresses, IDs and numbered names such as `redis1` by `#`, and merges adjacent ones. */
export function templateOf(text: string): string {
  return text
    .replaceAll(dateNames, '#')
    .replaceAll(uuids, '#')
    .replaceAll(base64Ids, '#')
    .replaceAll(/\w+/g, (word) => (/\d/.test(word) ? '#' : word))
    .replaceAll(/#(?:[\s.,:/+-]+#)+/g, '#')
    .replaceAll(/\s+/g, ' ')
    .trim()
}

/** The ways in which loggers state a level: a field, a word in brackets or in capitals, a prefix, or the sign of Redis. */
const levelForms = [
  /\b(?:level(?:name|_name)?|lvl|severity)"?[=:] ?"?(\w+)/i,
  /"s":"([A-Z])\d?"/,
  /\[([TDIWEF]|[Nn]ote|debug|info|notice|warn|error|crit|alert|emerg)\]/,
  /\b(TRACE|DEBUG|INFO?|NOTICE|LOG|STATEMENT|DETAIL|WARN(?:ING)?|ERR(?:OR)?|SEVERE|CRITICAL|FATAL|PANIC)\b/,
  /^(debug|info):/,
  /^\d+:[MSCX] [\w :.]+ ([*#]) /,
]

/** The level that a line states, in the logger's own spelling; empty if there is none. */
export function levelOf(line: string): string {
  const matches = levelForms.map((form) => form.exec(line)).filter((match) => match !== null)
  return matches.toSorted((left, right) => left.index - right.index)[0]?.[1] ?? ''
}

/** A zero that is no part of a time, an address or a decimal number. */
const zeros = /(?<![\w./-]|\d:)0(?![\w.:/-])/g

/** A status from 500 to 599, as a field or after the request of an access log. */
const serverError =
  /(?:status(?:[ _-]?code)?"?[=:]? ?"?|HTTP\/[\d.]+"? |\b(?:GET|POST|PUT|PATCH|DELETE) \S+ )5\d\d(?![\w.])/i

/**
 * A template that keeps the level even if it is a number, and a server error apart from other statuses. It distinguishes zero from other numbers, because
 * `sent=9 dropped=0` and `sent=0 dropped=9` have opposite meanings.
 */
export function detailedTemplateOf(line: string): string {
  const template = `${levelOf(line)} ${templateOf(line.replaceAll(zeros, '∅'))}`
  return serverError.test(line) ? `${template} !` : template
}
