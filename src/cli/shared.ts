// Output, option parsing and signal handling shared by the commands.
import { Option } from 'commander'
import { toLogEntry, toPrintable, worldNameOf } from '#schema/names.ts'
import { load } from '#schema/runbook/runbook-load.ts'
import { maxSeed, parseDuration } from '#schema/values.ts'
import { type HostConfig, loadHostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { eraseLiveLine, printNotice } from '#world/host/progress.ts'
import { screenOf } from '#world/host/terminal.ts'
import { wrapLine } from '#util/text-table.ts'
import { firedrill } from '#world/host/checkout.ts'

export { printNotice }

export function print(text: string): void {
  printRendered(toPrintable(text))
}

/** Prints a result for a person to read. */
export function printWrapped(text: string): void {
  const { columns } = screenOf(process.stdout)
  const lines = toPrintable(text).split('\n')
  printRendered(lines.flatMap((line) => wrapLine(line, columns, Math.max(0, line.search(/\S/)) + 2)).join('\n'))
}

/** Prints text that is already sanitized, and may have colors. */
export function printRendered(text: string): void {
  eraseLiveLine()
  process.stdout.write(text.endsWith('\n') ? text : `${text}\n`)
}

/** Prints one result that may quote untrusted text, and marks its continuation lines. */
export function printEntry(text: string): void {
  print(toLogEntry(text))
}

/** Returns ` --world NAME` for a suggested command line, or an empty string for the default world. */
export function formatWorldFlag(world: string): string {
  return world === 'default' ? '' : ` --world ${world}`
}

export function stillRunningHint(world: string): string {
  return `world ${world} is still running; to remove it, run ${firedrill} down${formatWorldFlag(world)}`
}

export function worldOption(): Option {
  const parse = (typed: string): string => readInput('--world: ', () => worldNameOf(typed))
  return new Option('--world <name>', 'world name').default('default').argParser(parse)
}

export function quoteLogsOption(): Option {
  return new Option(
    '--quote-logs',
    'quote logs, pages and other output in Markdown and JUnit; they may contain secrets',
  )
}

/** Reports any error of `read` as invalid input. */
export function readInput<Value>(prefix: string, read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw new EnvironmentError(`${prefix}${(error as Error).message}`, { cause: error })
  }
}

export function hostConfig(): HostConfig {
  return readInput('', loadHostConfig)
}

/**
 * Returns a signal that aborts on the first SIGINT, SIGTERM or SIGHUP. A second one exits immediately.
 * @param intercept returns true if it has given the signal another meaning
 */
export function createInterruptSignal(
  cleanupMessage: string,
  intercept?: (name: NodeJS.Signals) => boolean,
): AbortSignal {
  const controller = new AbortController()
  const onSignal = (name: NodeJS.Signals): void => {
    if (intercept?.(name)) return
    if (controller.signal.aborted) process.exit(130)
    printNotice(`${name}: ${cleanupMessage}; press Ctrl-C again to exit immediately`)
    controller.abort(new EnvironmentError(`interrupted by ${name}`))
  }
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, onSignal)
  return controller.signal
}

/** Returns an option parser that throws EnvironmentError unless the value is an integer in the inclusive range. */
export function integerParser(name: string, min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (text.trim() === '' || !Number.isInteger(value) || value < min || value > max)
      throw new EnvironmentError(`${name} must be an integer from ${min} to ${max}, not ${JSON.stringify(text)}`)
    return value
  }
}

/** Returns a parser for `--rate`, which accepts `50` or `50/s`, from `min` to 1000 operations per second. */
export function rateParser(min: number): (text: string) => number {
  return (text) => integerParser('--rate', min, 1000)(String(load.shape.rate.safeParse(text).data ?? text))
}

export const parseSeed = integerParser('--seed', 0, maxSeed)

/** Returns an option parser that converts a duration such as `1m30s` to milliseconds, or throws EnvironmentError. */
export function durationParser(name: string): (text: string) => number {
  return (text) => readInput(`${name}: `, () => parseDuration(text))
}
