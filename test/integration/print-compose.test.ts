// `up --print-compose` for a compose stack, with the real Docker.
import assert from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

test('prints a stack whose images can be neither built nor pulled, without its secrets', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-print-'))
  const files = {
    '.env': '\uFEFFFIRST=zq1-first-value-9\r\nSECOND=made#zq2-second-value\r\n',
    'app.env': '\uFEFFTHIRD="zq3 third value 7"',
    Dockerfile: 'NOT AN INSTRUCTION',
    'compose.yaml': `services:
  app: { build: ., env_file: app.env, command: [serve, '\${FIRST}'], environment: [SECOND] }
  other: { image: 'localhost:1/absent:1' }`,
    'firedrill.yaml': "compose: compose.yaml\nworkload: { check: { get: 'http://app/' } }",
  }
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder.path, name), text)
  const topology = join(folder.path, 'firedrill.yaml')
  const { exitCode, stdout, stderr } = await firedrillInProcess('up', '--print-compose', '--topology', topology)
  assert.equal(exitCode, 0, stderr)
  assert.match(stdout, /image: .?localhost:1\/absent:1/)
  assert.match(stderr, /an image is missing or outdated/)
  assert.doesNotMatch(stdout + stderr, /zq\d/)
})
