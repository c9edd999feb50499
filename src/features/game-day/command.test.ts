import assert from 'node:assert/strict'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

test('a game day that cannot start replaces the JUnit file with its error', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-junit-'))
  const file = join(folder.path, 'junit.xml')
  writeFileSync(file, '<testsuites name="yesterday"/>')
  await firedrillInProcess('gameday', 'absent', '--topology', 'standard', '--junit', file)
  assert.match(readFileSync(file, 'utf8'), /<error message=".*absent/)
})

test('a game day with too many operations is shortened instead of refused', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-out-'))
  // An unusable results folder stops the command before it starts a world.
  const file = join(folder.path, 'file')
  writeFileSync(file, '')
  const { stderr } = await firedrillInProcess('gameday', '--for', '8h', '--rate', '1000', '--out', join(file, 'drills'))
  assert.match(stderr, /at 1000\/s, Node's memory limits this game day to \d+ min; lower --rate/)
  assert.match(stderr, /drills/)
})
