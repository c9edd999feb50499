// Reads and writes the saved map, against which later maps are judged. It stores classes of behavior instead of
// measurements, so that saving it again causes few changes.
import { existsSync } from 'node:fs'
import { rename, writeFile } from 'node:fs/promises'
import { Document, isMap, visit } from 'yaml'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { readSourceFile } from '#plan/files/source-file.ts'
import type { CaseResult, Journal } from '#schema/journal/journal.ts'
import {
  formatDependency,
  isIncidental,
  isMostlySlow,
  isWorse,
  type MapCell,
  type MapRow,
  neededToStart,
  type SavedMap,
  savedMap,
  worstAllowed,
} from './schema.ts'
import { withVersion } from '#schema/migrations/index.ts'
import { formatCount } from '#schema/values.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { displayPath } from '#util/files.ts'
import { upgrade } from '#util/stored-file.ts'

type SavedCase = SavedMap['cases'][string]

const header = ` "firedrill map" fails if a dependency is new, or if a cell gets worse: ok, slow, fails, hangs.
 Accept a change with "firedrill map --save".`

/** Returns undefined if there is no such file. @throws RunbookInvalid or NewerRelease */
export async function readSavedMap(path: string): Promise<SavedMap | undefined> {
  if (!existsSync(path)) return undefined
  const file = await readSourceFile(displayPath(path))
  upgrade('saved-map', file.data, displayPath(path))
  const { data } = savedMap.safeParse(file.dataFor(savedMap))
  if (data === undefined)
    throw new RunbookInvalid(file.schemaProblems(savedMap).map((problem) => file.describe(problem)))
  return data
}

/** Keeps the previous entry if it still fits, or if nothing was measured. */
function savedCell({ behavior, range }: MapCell, previous: string | undefined): string | undefined {
  if (behavior === 'unknown') return previous
  if (behavior === 'untested') return undefined
  // If only a few outliers timed out, save the cell as slow, or the saved map would allow a real hang.
  if (isMostlySlow({ behavior, range })) return 'slow'
  const worst = range![1]
  if (previous?.split(' or ').includes(behavior) && !isWorse(worstAllowed(previous), worst)) return previous
  return worst === behavior ? behavior : `${behavior} or ${worst}`
}

function savedCase(row: MapRow, previous: SavedCase | undefined): SavedCase | undefined {
  if (row.cells.every(({ behavior }) => behavior === 'unknown')) return previous
  if (row.isNeededToStart) return neededToStart
  const cells: Record<string, string> = {}
  for (const cell of row.cells) {
    const entry = savedCell(cell, previous === neededToStart ? undefined : previous?.[cell.request])
    if (entry !== undefined) cells[cell.request] = entry
  }
  return cells
}

/** The defects to save as known. A case with an undecided rule cannot show that a defect is gone. */
function knownDefectsOf(results: readonly CaseResult[], previous: SavedMap | undefined): SavedMap['known-defects'] {
  const entries = results.flatMap(({ name, journal }) => {
    const isDecided = journal?.rules.every(({ status }) => status !== 'unknown')
    const kept = isDecided ? [] : (previous?.['known-defects']?.[name] ?? [])
    const found = journal?.rules.flatMap(({ defects = [] }) => defects) ?? []
    const names = [...new Set([...kept, ...found])].toSorted()
    return names.length === 0 ? [] : [[name, names] as const]
  })
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

/**
 * Merges a map into the saved one. A case that did not run keeps its entry. Only a map that ran all of its cases
 * removes those that no longer exist.
 */
function merge({ map, mapBasis, cases: results = [] }: Journal, previous: SavedMap | undefined): SavedMap {
  const isComplete = results.every(({ status, journal }) => status === 'skipped' || journal?.interruption === null)
  const kept = isComplete ? undefined : previous
  const cases = new Map(Object.entries(kept?.cases ?? {}))
  const isBad = ({ cells }: MapRow): boolean => cells.some(({ range }) => range && range[1] !== 'ok')
  // A saved case that a later run does not find makes that run `unknown`. Incidental cases may not appear in every run,
  // so they are saved only if they are bad.
  for (const row of map!.rows.filter((candidate) => isBad(candidate) || !isIncidental(map!.discovery, candidate))) {
    const entry = savedCase(row, previous?.cases[row.name])
    if (entry !== undefined) cases.set(row.name, entry)
  }
  return {
    rate: kept?.rate ?? mapBasis!.rate,
    dependencies: [...new Set([...(kept?.dependencies ?? []), ...map!.dependencies.map(formatDependency)])].toSorted(),
    cases: Object.fromEntries([...cases.keys()].toSorted().map((name) => [name, cases.get(name)!])),
    'known-defects': knownDefectsOf(results, previous),
  }
}

/** Formats the saved map with one line for each case. */
function formatSavedMap(saved: SavedMap): string {
  const document = new Document(withVersion('saved-map', saved), { aliasDuplicateObjects: false })
  document.commentBefore = header
  visit(document, {
    Collection(_key, node, ancestors) {
      node.flow = ancestors.filter(isMap).length > 1
    },
  })
  return document.toString({ lineWidth: 0 })
}

/**
 * Merges a map into the file, and returns a notice for the user.
 * @throws RunbookInvalid if the file is invalid; EnvironmentError if it cannot be written
 */
export async function saveMap(path: string, journal: Journal): Promise<string> {
  const saved = merge(journal, await readSavedMap(path))
  try {
    await writeFile(`${path}.tmp`, formatSavedMap(saved))
    await rename(`${path}.tmp`, path)
  } catch (cause) {
    throw new EnvironmentError(`cannot write ${displayPath(path)} (${messageOf(cause)}); make its folder writable`, {
      cause,
    })
  }
  const { length } = journal.map!.rows.flatMap(({ cells }) => cells).filter(({ behavior }) => behavior === 'unknown')
  const exception = length === 0 ? '' : `, except for ${formatCount(length, 'unknown cell')}`
  const known = saved['known-defects'] ? '. Its known-defects will only give warnings; delete any that should fail' : ''
  return `saved the map in ${displayPath(path)}${exception}; commit it${known}`
}
