// Replaces each `include` of a topology's `setup` with the steps of that file.
import { dirname, resolve } from 'node:path'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { readSourceFile, type SourceFile } from '#plan/files/source-file.ts'
import { displayPath, reject } from './source-file.ts'
import { includedSchema, includeStep, topologySchema } from './topology-schema.ts'

export interface IncludedSetup {
  /** Its `setup` has the included steps, and a problem in one of them is located in its own file. */
  readonly file: SourceFile
  /** The absolute paths of the included files. */
  readonly paths: readonly string[]
  /** What the included steps lack of the visit from which they were recorded. */
  readonly gaps: readonly string[]
}

interface Origin {
  readonly file: SourceFile
  readonly index: number
}

/** @throws RunbookInvalid */
export async function includeSetup(file: SourceFile): Promise<IncludedSetup> {
  const isInclude = (step: unknown): boolean => 'include' in Object(step)
  const { setup } = Object(file.data) as { readonly setup?: unknown }
  if (!Array.isArray(setup) || !setup.some(isInclude)) return { file, paths: [], gaps: [] }
  const { setup: stated } = file.dataFor(topologySchema(file.data)) as { readonly setup: readonly unknown[] }
  const steps: unknown[] = []
  const origins: Origin[] = []
  const paths: string[] = []
  const gaps: string[] = []
  for (const [index, step] of stated.entries()) {
    if (!isInclude(step)) {
      steps.push(step)
      origins.push({ file, index })
      continue
    }
    const { include: name } = includeStep.safeParse(step).data ?? {}
    const path = resolve(dirname(file.path), name ?? '')
    // The paths of uploads are relative to the topology.
    if (name === undefined || dirname(path) !== dirname(file.path))
      reject(file, ['setup', index], 'expected { include: FILE }, with a file in the folder of the topology.')
    const included = await readSourceFile(displayPath(path))
    const schema = includedSchema(included.data)
    // The message is left out, because it might quote a password.
    const problems = included.schemaProblems(schema).map(({ path: at, expected }) => ({ path: at, message: expected }))
    if (problems.length > 0) throw new RunbookInvalid(problems.map((problem) => included.describe(problem)))
    const contents = included.dataFor(schema) as { readonly setup: readonly unknown[]; readonly gaps?: string[] }
    steps.push(...contents.setup)
    origins.push(...contents.setup.map((_step, own) => ({ file: included, index: own })))
    paths.push(path)
    gaps.push(...(contents.gaps ?? []))
  }
  const describe: SourceFile['describe'] = (problem) => {
    const [key, index, ...rest] = problem.path
    const origin = key === 'setup' ? origins[Number(index)] : undefined
    return origin?.file.describe({ ...problem, path: ['setup', origin.index, ...rest] }) ?? file.describe(problem)
  }
  return { file: { ...file, data: { ...(file.data as object), setup: steps }, describe }, paths, gaps }
}
