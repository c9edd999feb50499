// Redacts the tokens and cookies that an app issues at run time. There can be one per request, which is too many for
// `redactor`. Each is therefore stored only as "marks": the first and the last 12 characters of each long word in it.

/** One mark per line, in a load client's container. Docker can read it even if the client or the WAN has stopped. */
export const issuedSecretsFile = '/tmp/issued-secrets'

const longWord = /[\w-]{8,}/g
const markLength = 12

/**
 * Returns the marks by which a secret is recognized: both ends of each long word. One end still matches if a log
 * truncates the word, or if an escape such as `%3D` precedes it.
 */
export function marksOf(secret: string): readonly string[] {
  return (secret.match(longWord) ?? []).flatMap((word) => [word.slice(0, markLength), word.slice(-markLength)])
}

/**
 * Whether a word looks like a random token. In hexadecimal or base64 text, the character class (digit, lower or upper
 * case) changes at about 45% of the positions, compared with 15% in an identifier such as a class name.
 */
function looksRandom(word: string): boolean {
  if (word.length < 20) return false
  const changes = word.match(/\d(?=[A-Za-z])|[A-Za-z](?=\d)|[a-z](?=[A-Z])/g)?.length ?? 0
  return changes >= word.length / (/\d/.test(word) ? 7 : 4)
}

/**
 * Redacts the words that match one of the marks. It also redacts words that look random, because a token has no marks
 * until a load client has received it.
 */
export function redactMarked(text: string, marks: ReadonlySet<string>): string {
  const isIssued = (word: string): boolean => marksOf(word).some((mark) => marks.has(mark))
  // Keep a word that is followed by `=***`. It is the name of a cookie whose value is already redacted, and such a name
  // may look random because it contains a hash.
  const isName = (end: number): boolean => text.startsWith('=***', end)
  return text.replaceAll(longWord, (word, start: number) =>
    isIssued(word) || (looksRandom(word) && !isName(start + word.length)) ? '***' : word,
  )
}
