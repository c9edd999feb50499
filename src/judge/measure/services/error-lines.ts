// Recognizes errors in the logs of arbitrary programs. The words here choose a quotation, or make a symptom a failure. They
// must never make a line harmless.
import { levelOf } from '#schema/record/log-template.ts'

/** The levels below a warning. The numbers are those of pino and Bunyan. */
const lowLevels = /^([td]|[12]0|trace|debug|note|notice|log|statement|detail)$/i
const infoLevels = /^(i|30|inf.*)$/i
const highLevels = /^([ef]|[56]0|err.*|severe|crit.*|alert|emerg.*|fatal|panic)$/i

const errorTerms =
  /error|exception|fatal|panic|fail(?!-?over)|abort|refus|denied|cannot|can't|could(n't| not)|unable|un(available|reachable)|timed? ?out/i
const connectionErrors =
  /connection (is |already |was )?(reset|lost|terminated)|(is|already) closed|(lost|bad|invalid) connection|not connected|gone away|broken pipe|deadline exceeded|read.?only (transaction|replica)|\b(ECONN\w+|EPIPE|ENOTFOUND|NOSCRIPT)\b/i
/**
 * Phrases that only resemble errors, such as `errors=0`, `"error":null`, `0 failed`, `timeout=5s`, a transaction of
 * etcd, and the sentences between Python's stack traces.
 */
const harmlessPhrases =
  /(error|exception|fail)\w*"?[=:] ?(0(?![\w.])|null|<?nil|none|false|""|\[\])|\b(0|no|without) (error|fail)\w*|timeout\w*"?[=:] ?\d|\bfailure:<|^.*the above exception.*/gi
/** A count of errors may be a total since the start. */
const errorCounts = /\b(errors|exceptions|failures)"?[=:] ?\d+|\bfailed(=|": ?)\d+|\d+ (errors|failures)|, \d+ failed/gi

export const hasErrorLevel = (line: string): boolean => highLevels.test(levelOf(line))

export const isAboutBrokenConnection = (line: string): boolean => connectionErrors.test(line)

function mentionsError(line: string): boolean {
  return (
    errorTerms.test(line.replaceAll(harmlessPhrases, '').replaceAll(errorCounts, '')) || connectionErrors.test(line)
  )
}

/**
 * Whether a line at level INFO reports an error. Job queues such as Celery and Active Job log a failure at that level
 * if they will retry the job.
 */
function reportsHandledError(line: string): boolean {
  return /\b[A-Z]\w+(Error|Exception)[(:]/.test(line) || (/\bretry(ing)?\b/i.test(line) && mentionsError(line))
}

/**
 * Whether a line is an error. Its level decides. A warning, or a line without a level, is judged by its words. Indented
 * lines are stack frames.
 */
export function isErrorLine(line: string): boolean {
  const level = levelOf(line)
  if (/^(\t| {2})/.test(line) || lowLevels.test(level)) return false
  if (infoLevels.test(level)) return reportsHandledError(line)
  return highLevels.test(level) || mentionsError(line)
}

/** The frames that start in the first column, or after a logger's prefix: those of Ruby, Go, PHP, Node, Java and Python. */
const stackFrames = [
  /\.rb:\d+:in [`'][^']*'$/,
  /^[a-z][\w./*()-]+\((0x|\{|\.\.\.|\))[^:]*$/,
  /(^|\s)#\d+ (\/|\[internal)/,
  /^(node:|file:\/\/|\/)\S+:\d+$/,
  /(^|\s)at [^\s(]+( \S+)? ?\(\S+:\d+\)$/,
  /File "[^"]+", line \d+, in \S+$/,
]

/** Whether a line is a stack frame or an aside in parentheses, which may mention an error, but has no message to quote. */
export function isStackFrame(line: string): boolean {
  return /^(\t| {2}|\([^()]*\)$)/.test(line) || stackFrames.some((frame) => frame.test(line))
}

/** Extracts the message of a structured line, which may be truncated, or else removes a leading process ID or timestamp. */
export function messageOfLine(raw: string): string {
  const fields = [...raw.matchAll(/\b(?:msg|message|error|err)(?:": ?|=)"((?:[^"\\]|\\.)+)/g)]
  if (fields.length > 0) return fields.map(([, value]) => value).join(': ')
  return raw
    .replace(/^\[\w+\] +\(\d+\) : /, '')
    .replace(/^.{0,32}?\d\d:\d\d:\d\d\S*( UTC)?( \[\d+\])?( [#*-]| INFO:| LOG:| \w+\/[\w-]+\])? +/, '')
}

/** Errors whose counts are at least this close may be lines of the same stack trace. */
export const sameTraceRatio = 0.9

/**
 * Selects the error to quote. The lines of one stack trace are about equally frequent, and the last one usually has the
 * message. @param errors in order of first occurrence
 */
export function mostFrequent<Error extends { readonly count: number }>(errors: readonly Error[]): Error | undefined {
  const highest = Math.max(...errors.map(({ count }) => count))
  return errors.findLast(({ count }) => count >= sameTraceRatio * highest)
}

/** Selects the line to quote among lines of any kind. It prefers errors to other messages, and those to stack frames. */
export function mostTelling<Line extends Readonly<{ count: number; text: string; isError: boolean }>>(
  lines: readonly Line[],
): Line | undefined {
  const logged = lines.filter(({ count }) => count > 0)
  const messages = logged.filter(({ text }) => !isStackFrame(text))
  return mostFrequent(
    [messages.filter(({ isError }) => isError), messages, logged].find(({ length }) => length > 0) ?? [],
  )
}
