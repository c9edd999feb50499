// Redacts the tokens and cookies that an app issues at run time. There can be one per request, which is too many for
// `redactor`, so each is known only by its marks: the first and last characters of each of its long words.

/** One mark per line, in a load client's container. Docker can read it even if the client or the WAN has stopped. */
export const issuedSecretsFile = '/tmp/issued-secrets'

const longWord = /[\w-]{8,}/g
const markLength = 12

/** One end of a word survives if a log truncates it, or if an escape such as `%3D` precedes it. */
export function marksOf(secret: string): readonly string[] {
  return (secret.match(longWord) ?? []).flatMap((word) => [word.slice(0, markLength), word.slice(-markLength)])
}

export function redactMarked(text: string, marks: ReadonlySet<string>): string {
  if (marks.size === 0) return text
  return text.replaceAll(longWord, (word) => (marksOf(word).some((mark) => marks.has(mark)) ? '***' : word))
}
