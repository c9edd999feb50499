// Summarizes Node's line coverage by the folders of the root and of src/.
import { globSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'

export const notProductCode = ['**/node_modules/**', '**/*.test.ts', 'test/**', 'examples/**', 'drills/**']

interface FileCoverage {
  readonly path: string
  readonly totalLineCount: number
  readonly coveredLineCount: number
}

/** Node reports only the files that were loaded. All lines of the other files count as uncovered. */
export function summarizeCoverage(loaded: readonly FileCoverage[], root: string): readonly string[] {
  const byPath = new Map(loaded.map((file) => [file.path, file]))
  const formatRow = (label: string, files: readonly string[]): string => {
    let [covered, total, unloaded] = [0, 0, 0]
    for (const path of files.map((file) => resolve(root, file))) {
      const measured = byPath.get(path)
      covered += measured?.coveredLineCount ?? 0
      total += measured?.totalLineCount ?? readFileSync(path, 'utf8').trimEnd().split('\n').length
      if (measured === undefined) unloaded += 1
    }
    const percent = ((100 * covered) / total).toFixed(1)
    return `${percent.padStart(7)} %  ${label.padEnd(16)}${total} lines, ${unloaded} of ${files.length} files not loaded`
  }
  // The positions that Node reports for a .tsx file are those of its compiled form.
  const sources = globSync('*/**/*.ts', { cwd: root, exclude: notProductCode }).toSorted()
  const folders = Map.groupBy(sources, (file) => /^(src\/)?[^/]+/.exec(file)![0])
  return [
    'line coverage of the unit tests:',
    ...[...folders].map(([folder, files]) => formatRow(folder, files)),
    formatRow('total', sources),
  ]
}
