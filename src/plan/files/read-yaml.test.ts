// Hostile input must produce a short error without a stack trace, at about the CPU cost of a large ordinary file.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { toPrintable } from '#schema/names.ts'
import { createDrillFolder, drillName } from '#evidence/drill-folder.ts'
import { loadRunbook, parseRunbook } from '../runbook/validate.ts'
import { readText } from './read-yaml.ts'
import { RunbookInvalid } from './problems.ts'

const good = `title: A drill
load: { rate: 10/s }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 500ms' }
method:
  - hold: 1s
`
const times = (count: number, lineAt: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => lineAt(index)).join('')

const bomb = times(
  30,
  (index) => `  x${index}: &x${index} ${index === 0 ? '[1, 1]' : `[*x${index - 1}, *x${index - 1}]`}\n`,
)

const hostile: readonly (readonly [string, string])[] = [
  ['8,000 aliases', `x: &x 1\ny: [${times(8000, () => '*x, ')}]\n`],
  ['8,000 anchors and aliases', times(4000, (index) => `a${index}: &a${index} 1\nb${index}: *a${index}\n`)],
  ['100 kB of unclosed parameter references', good.replace('A drill', `'${'${'.repeat(50_000)}'`)],
  ['100 kB of parameters', good.replace('A drill', `'${'${x}'.repeat(25_000)}'`)],
  ['an alias bomb', `${good}x:\n${bomb}`],
  ['an alias bomb as the values of a parameter', `${good}x:\n${bomb}parameters:\n  a: { default: 1, one-of: *x29 }\n`],
  ['20,000 empty steps', `${good}${times(20_000, () => '  - {}\n')}`],
  ['20,000 parameters in a list', `${good.replace('hold: 1s', 'hold: 1s\nx:')}${times(15_000, () => "  - '${a}'\n")}`],
  ['24,000 keys', times(24_000, (index) => `k${index}: 1\n`)],
  ['3,000 nested lists', `x: ${'['.repeat(3000)}${']'.repeat(3000)}\n`],
  ['100,000 nested lists', '['.repeat(100_000)],
  [
    'a link with 100,000 ends',
    good.replace(
      '- hold: 1s',
      `- fault: { id: x, kind: link-degrade, target: '${'a,'.repeat(50_000)}b -> ${'a,'.repeat(50_000)}b', loss: 1 }`,
    ),
  ],
  ['a tag of 250 kB', `a: !!${'!'.repeat(250_000)}`],
  ['a key of 250 kB', `${good}${'k'.repeat(250_000)}: 1\n`],
  ['a title of 90 MB', good.replace('A drill', 'x'.repeat(90_000_000))],
]

/** The CPU time needed to reject the text, in ms. */
function costOf(text: string, judge: (error: RunbookInvalid) => void): number {
  const began = process.cpuUsage()
  assert.throws(
    () => parseRunbook('book.yaml', text, { set: ['parameters.b=1'], canApprove: true }),
    (error) => {
      assert.ok(error instanceof RunbookInvalid, String(error))
      judge(error)
      return true
    },
  )
  const { user, system } = process.cpuUsage(began)
  return (user + system) / 1000
}

const harmless = `${good}${times(2900, (index) => `  - fault: { id: x${index}, kind: link-degrade, target: 'na -> eu', loss: 1, duration: 1s }\n`)}`
/** The baseline for this machine: the cost of a large but otherwise ordinary file. */
const harmlessMs = costOf(harmless, () => undefined)

for (const [label, text] of hostile)
  void test(`rejects ${label} quickly, with a short message`, () => {
    const ms = costOf(text, (error) => {
      assert.ok(error.message.length < 60_000, `${error.message.length} characters`)
      for (const line of error.problems) assert.ok(!line.includes('\n') && line.length < 1500, line.slice(0, 300))
    })
    // All cases cost less than the baseline. Two deliberately introduced quadratic bugs cost 6 and 46 times as much.
    assert.ok(ms < 4 * harmlessMs, `${ms} ms of CPU time, and ${harmlessMs} ms for a harmless file`)
  })

void test('rejects an oversized --set with a short message', () => {
  for (const set of [`load${'.a'.repeat(50_000)}=1`, `load.${'a'.repeat(9000)}=1`, `title=${'['.repeat(9000)}`])
    assert.throws(
      () => parseRunbook('book.yaml', good, { set: [set], canApprove: true }),
      (error) => error instanceof RunbookInvalid && /expected/.test(error.message) && error.message.length < 1500,
    )
})

void test('reports a non-string key at its line', () => {
  assert.throws(
    () => parseRunbook('book.yaml', `${good}1: x\n`, { set: [], canApprove: true }),
    /^RunbookInvalid: book\.yaml:6:1: /,
  )
})

void test('reports a duplicate key at its second occurrence', () => {
  const twice = good.replace('load:', 'title: x\nload:')
  assert.throws(() => parseRunbook('book.yaml', twice, { set: [], canApprove: true }), {
    message: 'book.yaml:2:1: duplicate key "title"',
  })
})

void test('stops reading an endless file at the size limit', async () => {
  for (const file of ['/dev/zero', '/dev/urandom'])
    await assert.rejects(loadRunbook(file, { set: [], canApprove: true }), {
      message: `${file}: the file is too large; the limit for a runbook is 256 KiB`,
    })
})

const fileNames = [
  'lose region a (v2)',
  'Übung – Köln',
  '東京リージョン喪失',
  'x'.repeat(80),
  'y'.repeat(200),
  '-rf',
  '.',
  'a\u001b[31mb',
  'tab\tand\nline',
  "it's 100 %",
]

for (const name of fileNames)
  void test(`a runbook called ${JSON.stringify(name).slice(0, 40)} has a folder for its drill, and keeps its name`, async () => {
    const folder = await mkdtemp(join(tmpdir(), 'firedrill-names-'))
    try {
      const file = join(folder, `${name}.yaml`)
      await writeFile(file, good)
      const loaded = await loadRunbook(file, { set: [], canApprove: true })
      assert.equal(toPrintable(loaded.name + loaded.file), loaded.name + loaded.file)
      if (!name.includes('\u001b')) assert.equal(loaded.name, name)
      const drills = join(folder, 'drills')
      const drillFolder = await createDrillFolder(drills, drillName(loaded.name, new Date(0)))
      await drillFolder.close()
      assert.match(drillFolder.path, /\/drills\/1970-01-01T00-00-00Z-[A-Za-z0-9._-]{1,40}$/)
    } finally {
      await rm(folder, { recursive: true })
    }
  })

void test('reads from a slow pipe, and rejects a pipe without a writer', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-pipe-'))
  try {
    const pipe = join(folder, 'pipe.yaml')
    execFileSync('mkfifo', [pipe])
    await assert.rejects(readText(pipe).then((text) => parseRunbook('pipe.yaml', text, { set: [], canApprove: true })))
    const writer = spawn('sh', ['-c', `exec > '${pipe}'; echo 'title: A'; sleep 0.2; echo 'more: B'`])
    const ended = once(writer, 'close')
    assert.equal(await readText(pipe), 'title: A\nmore: B\n')
    await ended
  } finally {
    await rm(folder, { recursive: true })
  }
})

const withParameter = (length: number): string => `parameters: { p: ${'x'.repeat(length)} }\n${good}`
const expanding: Record<string, readonly [string, RegExp]> = {
  'a parameter in one value': [`${withParameter(100_000)}x: ${'${p}'.repeat(6000)}`, /parameters expand/],
  'a parameter in many values': [`${withParameter(2000)}x: [${"'${p}',".repeat(6000)}]`, /parameters expand/],
  'aliases of a parameter': [`${withParameter(100_000)}x: [&a '\${p}', ${'*a, '.repeat(90)}]`, /parameters expand/],
  'aliases of empty lists': [`${good}x:\n${bomb.replace('[1, 1]', '[]')}`, /aliases expand/],
}
for (const [label, [text, message]] of Object.entries(expanding))
  void test(`limits the expansion of ${label}`, () => {
    assert.throws(
      () => parseRunbook('book.yaml', text, { set: [], canApprove: true }),
      (error) => error instanceof RunbookInvalid && error.problems.length === 1 && message.test(error.message),
    )
  })
