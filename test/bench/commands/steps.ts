// The steps that several kinds of rows have in common.
import type { App } from './apps.ts'
import { type Downtimes, readDrill } from './drill-results.ts'
import type { Project } from './project.ts'
import type { Timing } from './results.ts'
import type { Context, Row, Series } from './schedule.ts'

export type ProjectContext = Context<Project>
export type ProjectRow = Row<Project>
export type ProjectSeries = Series<Project>
export type CommandLine = readonly [command: string, ...options: string[]]

export const topologyFile = 'firedrill.yaml'

export async function timeCommand(project: Project, argv: CommandLine, exitCode = 0): Promise<Timing> {
  return { seconds: await project.start(...argv).exitsWith(exitCode) }
}

/** Adds the results of the latest drill to its time. */
export function withJournal(project: Project, seconds: number, downtimes?: Downtimes): Timing {
  return { seconds, ...readDrill(JSON.parse(project.read('drills/latest/journal.json')), downtimes) }
}

export async function timeDrill(project: Project, argv: CommandLine, exitCode = 0): Promise<Timing> {
  return withJournal(project, await project.start(...argv).exitsWith(exitCode))
}

/** Gives a project the example's finished topology and the app's fixes. */
export function useExample(project: Project, { replacedFiles = {} }: App): void {
  for (const [target, source] of Object.entries({ ...replacedFiles, [topologyFile]: 'topology.yaml' }))
    project.write(target, project.read(source))
}
