// Displays long-running steps with listr2 on stderr, leaving stdout for results.
import type { DefaultRenderer, ListrTask, SimpleRenderer } from 'listr2'
import { toLogEntry } from '#schema/names.ts'

export type ProgressCallback = (text: string) => void

export interface ProgressStep {
  readonly title: string
  /** `note` replaces the step's second line, `rename` its title. */
  readonly work: (note: ProgressCallback, rename: (title: string) => void) => Promise<void>
}

/** Runs the steps, one after the other unless `concurrent`; the first failure ends it. */
export async function showSteps(
  steps: readonly ProgressStep[],
  options: { readonly concurrent?: boolean; readonly redact?: (text: string) => string } = {},
): Promise<void> {
  // It is slow to load, and many commands show no steps.
  const { Listr, ListrLogger, PRESET_TIMER, ProcessOutput } = await import('listr2')
  const errorStreamLogger = <Levels extends string>() =>
    new ListrLogger<Levels>({ processOutput: new ProcessOutput(process.stderr, process.stderr) })
  const sanitize = (text: string): string => toLogEntry(options.redact?.(text) ?? text)
  const onTerminal = process.stderr.isTTY
  const tasks: ListrTask<object, typeof DefaultRenderer, typeof SimpleRenderer>[] = steps.map((step) => ({
    title: toLogEntry(step.title),
    task: async (_, task) => {
      // Without a terminal each note would be a line of its own.
      const note: ProgressCallback = (text) => {
        if (onTerminal) task.output = sanitize(text)
      }
      try {
        await step.work(note, (title) => {
          task.title = toLogEntry(title)
        })
      } catch (error) {
        // The message is displayed with the step and may contain untrusted container output.
        if (error instanceof Error) error.message = sanitize(error.message)
        throw error
      }
    },
  }))
  const timer = { ...PRESET_TIMER, condition: (ms: number) => ms >= 500, field: seconds }
  await new Listr<object>(tasks, {
    concurrent: options.concurrent ?? false,
    registerSignalListeners: false,
    renderer: 'default',
    rendererOptions: {
      logger: errorStreamLogger(),
      collapseErrors: false,
      timer,
    },
    fallbackRenderer: 'simple',
    fallbackRendererCondition: () => !onTerminal,
    fallbackRendererOptions: { logger: errorStreamLogger(), timer },
  }).run()
}

function seconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(1)} s`
}
