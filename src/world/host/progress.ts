// Everything that firedrill writes to standard error, which leaves standard output for results. While steps run, a
// terminal shows one live line of status below the text. If the output is redirected, that line is printed whenever
// nothing else has been printed for a while.
import { sanitizeLine, toLogEntry } from '#schema/names.ts'
import { repeat, type Repetition } from '#util/repeat.ts'
import { PhaseClock } from './time-spent.ts'
import { formatMessage, messageScreen, paint, screenOf } from './terminal.ts'

export type ProgressCallback = (text: string) => void

export interface StepOptions {
  /** The name under which its time is counted, if not its title. */
  readonly phase?: string
  readonly redact?: (text: string) => string
  /** Polled for the live line. It receives the step's title and its latest note, and returns the parts of the line. */
  readonly describe?: ((title: string, note: string) => readonly string[]) | undefined
}

interface RunningStep extends StepOptions {
  readonly title: string
  readonly startedMs: number
  note: string
}

const refreshMs = 500
const maxSilenceMs = 10_000
const spinner = '⠋⠙⠸⠴⠦⠇'
const eraseLine = '\r\u001B[K'

/** Every step is a phase. */
export const phaseClock = new PhaseClock()
/** The running steps. The one that began or reported something most recently comes last. */
const running = new Set<RunningStep>()
const scopes = new Set<{ readonly label: string }>()
let timer: Repetition | undefined
let isVerbose = false
let isDrawn = false
let isPrompting = false
let printedMs = 0

// oxlint-disable-next-line node/no-process-env -- properties of the terminal, not settings
const { TERM, CI } = process.env
const canRedraw = (): boolean => process.stderr.isTTY && TERM !== 'dumb' && !CI

/** Makes room for other output. The live line returns at its next refresh. */
export function eraseLiveLine(): void {
  if (isDrawn) process.stderr.write(eraseLine)
  isDrawn = false
}

/** Prints text that is already sanitized. */
export function printProgress(text: string): void {
  eraseLiveLine()
  process.stderr.write(`${text}\n`)
  printedMs = performance.now()
}

/** Prints a message, with control characters neutralized. */
export function printNotice(message: string): void {
  printProgress(formatMessage(messageScreen(), 'dim', toLogEntry(message)))
}

/** Turns on verbose output, which prints a permanent line for every step, until the result is disposed. */
export function listSteps(): Disposable {
  isVerbose = true
  return { [Symbol.dispose]: () => void (isVerbose = false) }
}

/** Starts the live line with a label such as `case 2/4`, until the result is disposed. */
export function enterScope(label: string): Disposable {
  const scope = { label }
  scopes.add(scope)
  return { [Symbol.dispose]: () => void scopes.delete(scope) }
}

/** Hides the live line, which would overwrite a prompt, until the result is disposed. */
export function suspendLiveLine(): Disposable {
  eraseLiveLine()
  isPrompting = true
  return { [Symbol.dispose]: () => void (isPrompting = false) }
}

function describeRunning(): string {
  const { title, note, describe, startedMs } = [...running].at(-1)!
  const name = running.size === 1 ? title : `${title} and ${running.size - 1} more`
  const parts = describe?.(name, note) ?? [name, `${Math.floor((performance.now() - startedMs) / 1000)} s`, note]
  const labels = [...scopes].map(({ label }) => label)
  return sanitizeLine([...labels, ...parts].filter((part) => part !== '').join(' · '))
}

function refresh(): void {
  if (isPrompting) return
  if (!canRedraw()) {
    if (performance.now() - printedMs >= maxSilenceMs) printProgress(`… ${describeRunning()}`)
    return
  }
  const screen = screenOf(process.stderr)
  const frame = spinner[Math.floor(performance.now() / refreshMs) % spinner.length]!
  const text = describeRunning()
  const shown = text.length + 3 > screen.columns ? `${text.slice(0, screen.columns - 4)}…` : text
  // Wide characters could still reach a second row, so automatic wrapping is off for this line.
  process.stderr.write(`${eraseLine}\u001B[?7l${paint(screen, 'cyan', frame)} ${shown}\u001B[?7h`)
  isDrawn = true
}

/** Prints the end of a step, without claiming that it passed: it may have been skipped, or a hold may have run out. */
function printEnd({ title, note, startedMs }: RunningStep, error: string | null): void {
  const screen = screenOf(process.stderr)
  const tookMs = performance.now() - startedMs
  const duration = tookMs < 500 ? '' : ` [${(tookMs / 1000).toFixed(1)} s]`
  if (error !== null) return printProgress(paint(screen, 'red', toLogEntry(`✗ ${title}${duration}: ${error}`)))
  const lastNote = note === '' ? '' : ` (last status: ${note})`
  printProgress(toLogEntry(`• ${title}`) + paint(screen, 'dim', sanitizeLine(duration + lastNote)))
}

/** Shows a step in the live line while it runs. Several can run at once. A note replaces the previous one. */
export async function showStep<Result>(
  title: string,
  work: (note: ProgressCallback) => Promise<Result>,
  options: StepOptions = {},
): Promise<Result> {
  const { redact = (text) => text } = options
  const step: RunningStep = { ...options, title, note: '', startedMs: performance.now() }
  running.add(step)
  using _phase = phaseClock.begin(options.phase ?? title)
  if (isVerbose && !canRedraw()) printProgress(toLogEntry(`❯ ${title}`))
  timer ??= repeat({ everyMs: refreshMs, unref: true, immediate: canRedraw() }, refresh)
  try {
    const result = await work((text) => {
      step.note = redact(text)
      if (running.delete(step)) running.add(step)
    })
    if (isVerbose) printEnd(step, null)
    return result
  } catch (error) {
    // The message may contain untrusted container output.
    if (error instanceof Error) error.message = toLogEntry(redact(error.message))
    if (isVerbose) printEnd(step, error instanceof Error ? error.message : 'failed')
    throw error
  } finally {
    running.delete(step)
    if (running.size === 0) {
      timer?.stop()
      timer = undefined
      eraseLiveLine()
    }
  }
}
