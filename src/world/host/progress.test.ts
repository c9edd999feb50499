// Runs in a pseudo-terminal, because listr2 uses a different renderer without one.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { stripVTControlCharacters } from 'node:util'
import { runProcess } from '#util/child-process.ts'

test('on a terminal, shows the duration of a slow step and the error of a failed one', async (context) => {
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-terminal-'))
  context.after(() => rm(folder, { recursive: true }))
  const file = join(folder, 'steps.ts')
  await writeFile(
    file,
    `import { setTimeout } from 'node:timers/promises'
import { showSteps } from '${new URL('progress.ts', import.meta.url).href}'
await showSteps([{ title: 'long', work: () => setTimeout(2100) }])
await showSteps([{ title: 'bad', work: () => Promise.reject(new Error('no such thing')) }]).catch(() => {})
`,
  )
  // `script` is part of bsdutils, which is always installed on Debian and Ubuntu.
  const { exitCode, stdout } = await runProcess([
    'script',
    '-qec',
    `stty cols 100 rows 30; ${process.execPath} ${file}`,
    '/dev/null',
  ])
  assert.equal(exitCode, 0, stdout)
  assert.match(stripVTControlCharacters(stdout), /✔ long \[2\.\d s\]/)
  assert.match(stdout, /no such thing/)
})
