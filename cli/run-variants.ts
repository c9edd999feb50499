// Runs the drills of a comparison in temporary worlds.
import { runDrill } from '#harness/drill/run-drill.ts'
import { measureRun, type Variant } from '#harness/lab/compare/variants.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { commandOf, type RunSettings } from './commands/run.ts'
import { drillProgress } from './drill-progress.ts'
import { type OutOptions, requireWritableOut } from './out-option.ts'
import { createInterruptSignal, printNotice } from './shared.ts'
import { withTemporaryWorld } from './temporary-world.ts'

/** `settings` reproduce the drill with `firedrill run`. */
export type PlannedVariant = Variant & { readonly settings: RunSettings }

/**
 * Appends a run to each variant of each batch, and calls `save` after each. A batch shares one world, which is repaired
 * or recreated between drills. If that fails, the rest of the batch is `unknown`.
 * @returns false if interrupted
 */
export async function runVariants(
  { kind, world, out, seed, html }: OutOptions & Readonly<{ kind: string; world: string; seed: number; html?: string }>,
  batches: (interrupted: AbortSignal) => Iterable<readonly PlannedVariant[]>,
  save: () => Promise<void>,
): Promise<boolean> {
  if (html !== undefined) throw new EnvironmentError(`compare ${kind} writes its page to --out; remove --html`)
  requireWritableOut({ out })
  const interrupted = createInterruptSignal('healing the injected faults and removing the world')
  const shared = { seed, drillsFolder: out, progress: drillProgress, approve: () => Promise.resolve(false) }
  for (const batch of batches(interrupted)) {
    await withTemporaryWorld({ name: world, doing: `compare ${kind}`, interrupted }, async (ready, signal, lost) => {
      let previous: Promise<unknown> = Promise.resolve()
      for (const { name, loaded, runs, settings } of batch) {
        printNotice(`${name}: ${loaded.name}, run ${runs.length + 1}`)
        const drill = { ...shared, loaded, signal, lost, command: commandOf(loaded, settings, seed) }
        const prepared = previous.then(() => ready(loaded.runbook))
        previous = prepared
        const run = await measureRun(async () => runDrill({ ...drill, world: await prepared }))
        if (interrupted.aborted) return
        lost.throwIfAborted()
        runs.push(run)
        printNotice(`${name}: ${[run.verdict.toUpperCase(), ...run.notes].join('; ')}`)
        await save()
      }
    })
    if (interrupted.aborted) break
  }
  return !interrupted.aborted
}
