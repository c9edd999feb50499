// The files that releases have stored: one folder for each release, and one archive for each scenario of freeze.ts.
import { execFileSync } from 'node:child_process'
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

/** Returns names such as `9e5f012f/map-baseline`. @throws RangeError if there is none */
export function listArchives(scenario = '*'): readonly string[] {
  const files = globSync(`*/${scenario}.tar.gz`, { cwd: import.meta.dirname }).toSorted()
  if (files.length === 0) throw new RangeError(`no release has the archive ${scenario}`)
  return files.map((file) => file.replace(/\.tar\.gz$/, ''))
}

export function unpack(archive: string) {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-frozen-'))
  execFileSync('tar', ['-xzf', join(import.meta.dirname, `${archive}.tar.gz`), '-C', folder.path])
  const find = (pattern: string): string[] =>
    globSync(pattern, { cwd: folder.path, exclude: ['**/latest', '**/latest/**'] }).map((file) =>
      join(folder.path, file),
    )
  return {
    path: folder.path,
    find,
    /** The finished drills, without their cases. */
    drills: find('**/manifest.json')
      .map(dirname)
      .filter((drill) => !drill.includes('/cases/')),
    [Symbol.dispose]: () => folder.remove(),
  }
}

/** Makes a JSON file look as if a much later release had written it. */
export function raiseVersion(file: string): void {
  const content = JSON.parse(readFileSync(file, 'utf8')) as object
  writeFileSync(file, JSON.stringify({ renamed: content, schemaVersion: 1000 }))
}

export const upgradeAdvice = /comes from a newer release of firedrill.*Upgrade firedrill/s
