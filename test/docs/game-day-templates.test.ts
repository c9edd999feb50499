import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { firedrillInProcess } from '#test/rigs/in-process.ts'
import { checkout } from '#world/host/checkout.ts'

const fileOf = (name: string): string => join(checkout, 'examples/game-days', `${name}.yaml`)

test('the game day templates are valid, but only with --allow-exec', async () => {
  process.env['DATABASE_URL'] = 'postgres://localhost/app'
  const templates = ['patronictl', 'kubectl', 'aws-rds', 'aws-fis'].map(fileOf)
  const argv = ['validate', ...templates, '--topology', fileOf('topology')]
  const { exitCode, stderr } = await firedrillInProcess(...argv, '--allow-exec')
  assert.equal(exitCode, 0, stderr)
  assert.equal((await firedrillInProcess(...argv)).stderr.match(/Pass --allow-exec/g)?.length, templates.length)
})
