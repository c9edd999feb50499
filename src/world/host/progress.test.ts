import assert from 'node:assert/strict'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { runProcess } from '#util/child-process.ts'
import { enterScope, listSteps, showStep } from './progress.ts'
import { formatMessage } from './terminal.ts'

/** Replaces standard error by a log, and the clocks by a function that lets time pass. */
function captureLog(context: TestContext) {
  const written: string[] = []
  let nowMs = 1e9
  mockTimers(context.mock, { apis: ['setInterval'] })
  context.mock.method(performance, 'now', () => nowMs)
  context.mock.method(process.stderr, 'write', (text: string) => written.push(text) > 0)
  function pass(seconds: number): void {
    for (let second = 0; second < seconds; second++) {
      nowMs += 1000
      context.mock.timers.tick(1000)
    }
  }
  return { written, pass }
}

test('a log gets a line every 10 s, without cursor movement and without secrets', async (context) => {
  const { written, pass } = captureLog(context)
  using _scope = enterScope('case 1/2')
  const work = async (note: (text: string) => void): Promise<void> => {
    note('waiting for secret')
    pass(25)
  }
  await showStep('Hold', work, { redact: (text) => text.replace('secret', '***') })
  assert.deepEqual(
    written,
    [1, 11, 21].map((second) => `… case 1/2 · Hold · ${second} s · waiting for ***\n`),
  )
})

test('listed steps have no tick, because a step that ends may not have succeeded', async (context) => {
  const { written } = captureLog(context)
  using _steps = listSteps()
  await showStep('Hold', async (note) => note('not recovered'))
  await assert.rejects(showStep('Heal', () => Promise.reject(new Error('no such fault'))))
  assert.deepEqual(written, [
    '❯ Hold\n',
    '• Hold (last status: not recovered)\n',
    '❯ Heal\n',
    '✗ Heal: no such fault\n',
  ])
})

test('a message wraps between words, but not inside a command or quoted output', () => {
  const message =
    'the world is in use; run ./firedrill down --world one --yes; or wait\n  | a line that a service printed'
  assert.deepEqual(formatMessage({ columns: 24, hasColor: false }, 'red', message).split('\n'), [
    'firedrill: the world is',
    '  in use; run',
    '  ./firedrill down --world one --yes;',
    '  or wait',
    '  | a line that a service printed',
  ])
  for (const code of ['run firedrill fault heal cut;', '/opt/firedrill fault heal cut', '`restart: unless-stopped`']) {
    const wrapped = formatMessage({ columns: 20, hasColor: false }, 'red', `then ${code} and wait`)
    assert.ok(wrapped.includes(code.replace('run ', '')), wrapped)
  }
})

for (const [variables, hasColor] of [
  ['', true],
  ['NO_COLOR=1', false],
] as const)
  test(`on a terminal ${hasColor ? 'with' : 'without'} color, the live line makes room for a notice and is erased`, async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-terminal-'))
    const file = join(folder.path, 'steps.ts')
    const module = new URL('progress.ts', import.meta.url).href
    const script = `await showStep('A title that is too long', async () => printNotice('hello'))`
    await writeFile(file, `import { printNotice, showStep } from '${module}'\n${script}`)
    const command = `stty cols 20; env -i TERM=xterm-256color ${variables} ${process.execPath} ${file}`
    // `script` is part of bsdutils, which is always installed on Debian and Ubuntu.
    const { stdout } = await runProcess(['script', '-qec', command, '/dev/null'])
    const shown = stdout.replaceAll('\u001B', '^')
    assert.equal(/\^\[\d+m/.test(shown), hasColor)
    assert.match(shown.replaceAll(/\^\[(\d+m|\?7.)/g, ''), /^\s\^\[K. A title that is …\s\^\[Kfiredrill: hello\s+$/)
  })
