// The rows of an app's `region-loss`, and of the commands that follow it.
import { parseDocument } from 'yaml'
import { exitCodes } from '#schema/journal/journal.ts'
import type { App } from './apps.ts'
import type { Side } from './checkout.ts'
import type { Timing } from './results.ts'
import type { ProjectContext, ProjectRow, ProjectSeries } from './steps.ts'
import { timeCommand, timeDrill, topologyFile, useExample, withJournal } from './steps.ts'

const printedBlock = /^(second-region|accept):\n.*?\n\n/ms

export function regionSeries(app: App): readonly ProjectSeries[] {
  /** Kept across projects, so that the repeated drills need no first drill of their own. */
  const firstOutputs = new Map<Side, string>()

  async function drillFirst({ project }: ProjectContext): Promise<Timing> {
    useExample(project, app)
    const topology = parseDocument(project.read(topologyFile))
    topology.delete('second-region')
    project.write(topologyFile, String(topology))
    const drill = project.start('run', 'region-loss')
    const seconds = await drill.exitsWith(app.exitCodes.regionLoss)
    firstOutputs.set(project.checkout.side, drill.output)
    return withJournal(project, seconds)
  }

  /** Makes the drill pass: with the example's own block if it has one, and otherwise with the printed block. */
  async function fixTopology({ project, once }: ProjectContext): Promise<void> {
    const needsBlock =
      app.exitCodes.regionLoss !== 0 && !parseDocument(project.read('topology.yaml')).has('second-region')
    if (needsBlock && !firstOutputs.has(project.checkout.side)) await once(drillFirst)
    useExample(project, app)
    if (!needsBlock) return
    const output = firstOutputs.get(project.checkout.side) ?? ''
    const [block] = printedBlock.exec(output) ?? []
    if (block === undefined) throw new Error(`the first drill printed no block to paste:\n${output}`)
    project.write(topologyFile, `${project.read(topologyFile)}\n${block}`)
  }

  /** Leaves a world with its snapshot and a known rate, as a user has who repeats a drill. */
  async function warmUp(context: ProjectContext): Promise<void> {
    await fixTopology(context)
    // One disturbed drill must not lose all rows. Each of them checks its own verdict.
    await context.project.start('run', 'region-loss').exitsWith(exitCodes.pass, exitCodes.unknown)
  }

  async function repeat({ project, once }: ProjectContext, ...options: readonly string[]): Promise<Timing> {
    await once(warmUp)
    return await timeDrill(project, ['run', 'region-loss', ...options])
  }

  const repeatWhole = (context: ProjectContext): Promise<Timing> => repeat(context)

  const caseRow = (name: string): ProjectRow => ({
    name: `${app.name}/region-loss-${name}`,
    measure: (context) =>
      context.project.checkout.hasCases ? repeat(context, '--case', name) : context.oncePerRound(repeatWhole),
  })

  function afterFirstDrill(command: string): ProjectRow {
    async function measure({ project, once }: ProjectContext): Promise<Timing> {
      await once(drillFirst)
      return await timeCommand(project, [command])
    }
    return { name: `${app.name}/${command}`, measure }
  }

  const inNewWorld: readonly ProjectRow[] = [
    { name: `${app.name}/region-loss-first`, isSingleUse: true, measure: ({ once }) => once(drillFirst) },
    afterFirstDrill('report'),
    { ...afterFirstDrill('down'), isSingleUse: true },
  ]
  const repeated: readonly ProjectRow[] = [
    caseRow('at-rest'),
    caseRow('under-load'),
    { name: `${app.name}/region-loss-both`, measure: ({ oncePerRound }) => oncePerRound(repeatWhole) },
  ]
  return [inNewWorld, repeated].map((rows) => ({ example: app.example, groups: [rows] }))
}
