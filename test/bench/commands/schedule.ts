// Selects rows, and runs them in rounds that alternate between the checkouts.
import { matchesGlob } from 'node:path'
import { messageOf, UserError } from '#util/errors.ts'
import type { Sample, Timing } from './results.ts'

/** What the rows of one project share. A step that has failed is not tried again, and fails each row that needs it. */
export interface Context<Project> {
  readonly project: Project
  /** Runs a step at most once in this project. */
  readonly once: <Result>(step: (context: Context<Project>) => Promise<Result>) => Promise<Result>
  /** Runs a step at most once in each round, so that several rows can report one measurement. */
  readonly oncePerRound: Context<Project>['once']
}

export interface Row<Project> {
  readonly name: string
  /** Set if each run needs a new project. */
  readonly isSingleUse?: true
  readonly measure: (context: Context<Project>) => Promise<Timing>
}

/** The rows that share a project, and thus a world. */
export interface Series<Project> {
  /** A folder of `examples/`. */
  readonly example: string
  /** All rounds of one group run before the next group, which may leave the world unfit for the earlier ones. */
  readonly groups: readonly (readonly Row<Project>[])[]
}

export interface Schedule<Side, Project> {
  readonly sides: readonly Side[]
  readonly runs: number
  readonly signal: AbortSignal
  readonly createProject: (side: Side, example: string) => Project
  readonly onSample: (row: string, side: Side, sample: Sample) => void
}

interface Removable {
  readonly remove: () => Promise<void>
}

export function rowNames<Project>(all: readonly Series<Project>[]): readonly string[] {
  return all.flatMap(({ groups }) => groups.flat().map(({ name }) => name))
}

/** @throws UserError if a pattern matches no row */
export function selectRows<Project>(
  all: readonly Series<Project>[],
  patterns: readonly string[],
): readonly Series<Project>[] {
  const unmatched = patterns.find((pattern) => !rowNames(all).some((name) => matchesGlob(name, pattern)))
  if (unmatched !== undefined) throw new UserError(`no row matches "${unmatched}"; --list prints their names`)
  const isSelected = ({ name }: Row<Project>): boolean => patterns.some((pattern) => matchesGlob(name, pattern))
  return all.map(({ example, groups }) => ({
    example,
    groups: groups.map((rows) => rows.filter(isSelected)).filter((rows) => rows.length > 0),
  }))
}

type StepResults = Map<unknown, Promise<unknown>>

function createContext<Project>(project: Project, projectResults: StepResults): Context<Project> {
  function memoizeIn(results: StepResults): Context<Project>['once'] {
    return <Result>(step: (context: Context<Project>) => Promise<Result>) => {
      if (!results.has(step)) results.set(step, step(context))
      return results.get(step) as Promise<Result>
    }
  }
  const context: Context<Project> = { project, once: memoizeIn(projectResults), oncePerRound: memoizeIn(new Map()) }
  return context
}

/** Removes its projects in any case. If the signal aborts, it returns without a sample of the interrupted row. */
export async function runSeries<Side, Project extends Removable>(
  { example, groups }: Series<Project>,
  { sides, runs, signal, createProject, onSample }: Schedule<Side, Project>,
): Promise<void> {
  const open = new Map<Side, { readonly project: Project; readonly results: StepResults }>()

  async function runRound(rows: readonly Row<Project>[], side: Side): Promise<void> {
    const state = open.get(side) ?? { project: createProject(side, example), results: new Map() }
    open.set(side, state)
    const context = createContext(state.project, state.results)
    for (const { name, measure } of rows) {
      const sample = await measure(context).catch((error: unknown) => ({ error: messageOf(error) }))
      if (signal.aborted) return
      onSample(name, side, sample)
    }
    if (!rows.some(({ isSingleUse }) => isSingleUse)) return
    open.delete(side)
    await state.project.remove()
  }

  try {
    for (const rows of groups)
      for (let round = 0; round < runs; round++)
        for (const side of sides) if (!signal.aborted) await runRound(rows, side)
  } finally {
    for (const { project } of open.values()) await project.remove()
  }
}
