import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempDisposableSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, test } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { checkout, machineFolder } from './checkout.ts'

describe('machineFolder', () => {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'firedrill-shared-'))
  })
  afterEach(() => rmSync(folder, { recursive: true }))
  const inSession = (path: string): string => machineFolder(loadHostConfig({ XDG_RUNTIME_DIR: path }))

  test('creates a private folder in XDG_RUNTIME_DIR', () => {
    assert.equal(inSession(folder), join(folder, 'firedrill'))
    assert.equal(statSync(join(folder, 'firedrill')).mode & 0o777, 0o700)
    assert.equal(inSession(folder), join(folder, 'firedrill'))
  })

  test('falls back to the temporary folder if XDG_RUNTIME_DIR is not private', () => {
    const elsewhere = machineFolder(loadHostConfig({}))
    for (const path of ['', 'relative', join(folder, 'missing')]) assert.equal(inSession(path), elsewhere)
    const link = join(folder, 'link')
    symlinkSync(folder, link)
    assert.equal(inSession(link), elsewhere)
    chmodSync(folder, 0o777)
    assert.equal(inSession(folder), elsewhere)
  })

  for (const [label, plant, expected] of [
    ['a link', (path: string) => symlinkSync(tmpdir(), path), /but it is a link/],
    ['a file', (path: string) => writeFileSync(path, ''), /cannot create/],
    ['a folder that all can write to', writableByAll, /belongs to uid \d+ with mode 777/],
  ] as const)
    test(`fails with a one-line error if the path is ${label}`, () => {
      plant(join(folder, 'firedrill'))
      assert.throws(
        () => inSession(folder),
        (error) => error instanceof EnvironmentError && expected.test(error.message) && !error.message.includes('\n'),
      )
    })
})

test("rejects another user's folder, and supports a user without a name", (context) => {
  if (process.getuid?.() !== 0) {
    context.skip('changing owners and users requires root')
    return
  }
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-shared-'))
  context.after(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'firedrill'), 0o700)
  chownSync(join(folder, 'firedrill'), 54_321, 54_321)
  assert.throws(() => machineFolder(loadHostConfig({ XDG_RUNTIME_DIR: folder })), /belongs to uid 54321 with mode 700/)
  chmodSync(folder, 0o777)
  const script = `import { machineFolder, userName } from '${new URL('checkout.ts', import.meta.url).href}'
    process.setgid(54321); process.setuid(54321); console.log(userName(), machineFolder())`
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
    env: { TMPDIR: folder },
  })
  assert.equal(stdout, `uid-54321 ${join(folder, 'firedrill-uid-54321')}\n`, stderr)
})

function writableByAll(path: string): void {
  mkdirSync(path)
  chmodSync(path, 0o777)
}

test('a hint names the program as the user would type it', () => {
  using bin = mkdtempDisposableSync(join(tmpdir(), 'firedrill-bin-'))
  const script = `import(${JSON.stringify(join(import.meta.dirname, 'checkout.ts'))}).then(({ launcher }) => console.log(launcher))`
  const nameIn = (cwd: string): string =>
    spawnSync(process.execPath, ['--eval', script], { cwd, env: { PATH: bin.path }, encoding: 'utf8' }).stdout.trim()
  assert.equal(nameIn(checkout), './firedrill')
  assert.equal(nameIn(bin.path), join(checkout, 'firedrill'))
  symlinkSync(join(checkout, 'firedrill'), join(bin.path, 'firedrill'))
  assert.equal(nameIn(tmpdir()), 'firedrill')
})
