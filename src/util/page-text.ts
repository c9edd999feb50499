const maxLength = 300

/** The start of a response's body on one line, without markup. The body must be redacted first. */
export function startOfBody(body: string): string {
  const isMarkup = /^\s*</.test(body)
  const text = isMarkup ? body.replaceAll(/<(style|script)\b.*?(<\/\1>|$)|<[^<>]*>/gis, ' ') : body
  const line = text.replaceAll(/\s+/g, ' ').trim()
  return line.length > maxLength ? `${line.slice(0, maxLength)}…` : line
}
