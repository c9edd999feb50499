// Keeps the values of env files out of error messages. A message may quote any part of a value, so this hides words.
import { RunbookInvalid } from '#plan/files/problems.ts'
import type { SourceFile } from '#plan/files/source-file.ts'
import { lastLines } from '#util/child-process.ts'
import { entriesOf } from './file-secrets.ts'
import { displayPath } from './source-file.ts'

/** A warning is never the cause, and may quote the part of a password that follows a dollar sign. */
const warning = /^(time="[^"]*" level=warning |WARN|The \S+ variable is not set).*\n?/gm
const envFileError = /failed to (?:read|load|parse) ([^\n"]+?): (?:line (\d+): |Invalid template|required variable)/i
/** A shorter word is hidden only where it stands alone, because it is a part of many ordinary words. */
const shortestEmbeddedWord = 5

const wordsOf = (text: string): readonly string[] => text.toLowerCase().match(/[\p{L}\d]+/gu) ?? []

/** @throws RunbookInvalid if Compose could not parse an env file */
export function refuseEnvFile(stderr: string): void {
  const [, path, line] = envFileError.exec(stderr) ?? []
  if (path === undefined) return
  // For an unclosed quote, Compose names the end of the file.
  const place = line === undefined || stderr.includes('unterminated') ? '' : `:${line}`
  throw new RunbookInvalid([
    `${displayPath(path)}${place}: Docker Compose cannot read this env file. Write NAME=value on each line, close every quote, and put a value with a literal $ in single quotes. "docker compose config" shows the details.`,
  ])
}

/** @param publicText its words are kept, such as the names of services */
function hideValues(text: string, values: readonly string[], publicText: string): string {
  const hidden = new Set(values.flatMap(wordsOf)).difference(new Set(wordsOf(publicText)))
  const long = [...hidden].filter((word) => word.length >= shortestEmbeddedWord)
  const isHidden = (word: string): boolean => hidden.has(word) || long.some((other) => word.includes(other))
  return text.replaceAll(/[^\s"']+/g, (token) => (wordsOf(token).some(isHidden) ? '***' : token))
}

/** The end of Compose's message. */
export function reasonWithoutValues(stderr: string, envFiles: readonly string[], publicText: string): string {
  const values = envFiles.flatMap(entriesOf).map(([, value]) => value ?? '')
  const unescaped = values.map((value) => value.replaceAll(/\\./g, ' '))
  return hideValues(lastLines(stderr.replaceAll(warning, ''), 4), [...values, ...unescaped], publicText)
}

/** Matches the parts of firedrill's own messages that are not prose: quotations, placeholders and words with digits. */
const quotedInput = /"[^"]*"|\{\w+\}|\b\w*\d\w*/g

/** Returns a topology file whose errors do not quote the values that were substituted in it. */
export function withHiddenValues(file: SourceFile, values: readonly string[], publicText: string): SourceFile {
  const hide = (message: string): string =>
    message.replaceAll(quotedInput, (quotation) => hideValues(quotation, values, publicText))
  return {
    ...file,
    describe: (problem) =>
      file.describe('message' in problem ? { ...problem, message: hide(problem.message) } : problem),
  }
}

/** Hides each whole value in a message about a compose setting, such as an image or a capability. */
export function withoutWholeValues(message: string, values: readonly string[], publicText: string): string {
  const hidden = values.filter((value) => value.length >= shortestEmbeddedWord && !publicText.includes(value))
  const longestFirst = hidden.toSorted((left, right) => right.length - left.length)
  return longestFirst.reduce((text, value) => text.replaceAll(new RegExp(RegExp.escape(value), 'gi'), '***'), message)
}
