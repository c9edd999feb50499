import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { EnvironmentError } from '#util/errors.ts'
import { pause } from '#util/wait.ts'
import { formatError } from './format-error.ts'

test('prints a user error unchanged, with control characters escaped', () => {
  assert.equal(formatError(new EnvironmentError('invalid name \u001b[2J'), []), 'invalid name \\u001b[2J')
})

test('formats Docker and system errors as one line', () => {
  const refused = Object.assign(new Error('(HTTP code 409) conflict -\n name in use '), {
    statusCode: 409,
    reason: 'c',
  })
  assert.equal(formatError(refused, []), 'Docker error: (HTTP code 409) conflict - name in use; check docker info')
  assert.throws(
    () => statSync('/nowhere/at/all'),
    (error) => formatError(error, []).startsWith('system error: ENOENT: no such file or directory'),
  )
})

test('an interruption is no internal error', async () => {
  const waiting = pause(1000, AbortSignal.abort(new Error('interrupted by SIGTERM')))
  await assert.rejects(waiting, (error) => formatError(error, []) === 'interrupted by SIGTERM')
})

test('formats an internal error as one line and saves its stack trace', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-bug-'))
  context.after(() => rmSync(folder, { recursive: true }))
  const message = formatError(new TypeError('x is not\na function'), [], folder)
  assert.match(message, /^internal error.*: x is not a function \(stack trace: .*last-bug\.txt\)$/)
  assert.match(readFileSync(join(folder, 'last-bug.txt'), 'utf8'), /TypeError: x is not\na function\n    at /)
  assert.match(formatError('text', [], join(folder, 'last-bug.txt')), /text \(could not save the stack trace: /)
})
