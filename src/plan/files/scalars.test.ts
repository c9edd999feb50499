// Files as people type them: unquoted numbers, merge keys, and odd line ends, spaces and encodings.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { loadDefinition } from '#compose/load/definition.ts'
import { parameterValues } from '#schema/runbook/runbook.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { loadTopology } from '../topology/topology-file.ts'
import { loadRunbook, parseRunbook } from '../runbook/validate.ts'
import { valueAt } from './problems.ts'

const options = { canApprove: true, allowExec: true }
const runbookOf = (text: string, ...set: string[]) =>
  parseRunbook('book.yaml', `title: Drill\nload: { rate: 20/s }\n${text}`, { ...options, set })
const firstCommand = (text: string, ...set: string[]): unknown =>
  valueAt(runbookOf(text, ...set), ['method', 0, 'exec', 'command'])

test('a parameter keeps its text, and is still a number where one is wanted', () => {
  const text = `parameters: { version: 1.10, id: 1, code: { default: 00, one-of: [00, 01] } }
method:
  - exec: { command: [deploy, '\${version}', 'v\${version}-\${id}'], expect: { exit-code: '\${code}' } }`
  const runbook = runbookOf(text, 'id=0042', 'code=01')
  assert.deepEqual(valueAt(runbook, ['method', 0, 'exec', 'command']), ['deploy', '1.10', 'v1.10-0042'])
  assert.equal(valueAt(runbook, ['method', 0, 'exec', 'expect', 'exit-code']), 1)
  assert.deepEqual(parameterValues(runbook), { version: '1.10', id: '0042', code: '01' })
  assert.throws(() => runbookOf(text, 'id=x'), /expected a number like the default of id/)
  assert.throws(() => runbookOf(text, 'code=1'), /one of 00, 01, found 1/)
})

test('any value that must be text keeps its spelling, in the file and in --set', () => {
  const text = 'method: [{ exec: { command: [echo, 1e3, TRUE, 0x1F, 12345678901234567890] } }]'
  assert.deepEqual(firstCommand(text), ['echo', '1e3', 'TRUE', '0x1F', '12345678901234567890'])
  assert.deepEqual(firstCommand(text, 'method[0].exec.command=[echo, 2.50]'), ['echo', '2.50'])
  assert.equal(runbookOf(text, 'title=3.10').title, '3.10')
})

test('an error shows a value that is wrong in both readings as a number', () =>
  assert.throws(() => runbookOf('method: [{ hold: 5 }]'), /expected a duration.*, found 5$/))

test('a topology keeps the text of variables, headers, arguments and keys', async (context) => {
  const folder = writeProject(context, {
    'docker-compose.yml': "services: { app: { image: 'app:${TAG}' } }",
    'topology.yaml': `compose: docker-compose.yml
environment: { TAG: 16.10 }
setup: [{ in: app, command: [migrate, 1.0] }]
workload:
  check: { post: 'http://app/', headers: { X-Version: 2.0 }, json: { pin: 0123, price: 1.50, 1.10: true } }`,
  })
  const { outline, settings, topology } = await loadDefinition(join(folder, 'topology.yaml'), {}, ['name=1.20'])
  assert.equal(outline.services.get('app')!.image, 'app:16.10')
  assert.equal(topology.label, '1.20')
  assert.deepEqual(valueAt(settings, ['setup', 0, 'command']), ['migrate', '1.0'])
  assert.deepEqual(valueAt(settings, ['workload', 'check', 'headers']), { 'X-Version': '2.0' })
  assert.deepEqual(valueAt(settings, ['workload', 'check', 'json']), { pin: '0123', price: 1.5, '1.10': true })
})

test('merge keys work in a runbook, and --set changes only the value that it names', () => {
  const text = `method:
  - http: &first { url: 'http://app.a:8080/', method: POST, json: &body { a: 1, b: 1 } }
  - http: { json: { b: 2, <<: [*body, { a: 3, c: 3 }] }, <<: *first }
  - http: *first`
  const { method } = runbookOf(text, 'method[2].http.json.a=4')
  const bodies = method.map((step) => valueAt(step, ['http', 'json']))
  assert.deepEqual(bodies, [
    { a: 1, b: 1 },
    { a: 1, b: 2, c: 3 },
    { a: 4, b: 1 },
  ])
  assert.throws(() => runbookOf('method: [{ <<: 5s }]'), /book.yaml:3:12: the merge key << needs a mapping/)
})

test('merge keys work in the topology of a shipped stack', async (context) => {
  const folder = writeProject(context, { 'shipped.yaml': '<<: { links: 20ms }' })
  assert.deepEqual(Object.keys(await loadTopology(join(folder, 'shipped.yaml'))), ['links'])
})

test('a carriage return ends a line', () => assert.equal(firstCommand('method:\r  - exec:\r      command: ls\r'), 'ls'))

for (const [text, place] of [
  ['method:\u00A0\n  - hold: 5s', '3:8'],
  ['method:\n  - hold:\u00A05s', '4:10'],
  ['method:\n\u00A0\u00A0- hold: 5s', '4:1'],
  ['method:\n  -\u00A0hold: 5s', '4:4'],
  ['method: [{ hold:\u00A05s }]', '3:17'],
  ['description:\u00A0Text\nmethod: [{ hold: 5s }]', '3:13'],
] as const)
  test(`names the no-break space in ${JSON.stringify(text)}`, () =>
    assert.throws(() => runbookOf(text), { message: new RegExp(`^book.yaml:${place}: this is a no-break space`) }))

test('names a Markdown code fence', () =>
  assert.throws(() => runbookOf('```yaml\nmethod: [{ hold: 5s }]\n```'), /book.yaml:3:1: .* Markdown code fence/))

test('a value may contain no-break spaces', () =>
  assert.equal(firstCommand('method:\n  - exec:\n      command: Note:\u00A0a\u00A0b'), 'Note:\u00A0a\u00A0b'))

test('a file in another encoding is refused without a quotation', async (context) => {
  const file = join(writeProject(context, {}), 'book.yaml')
  writeFileSync(file, 'title: Zürich', 'latin1')
  await assert.rejects(loadRunbook(file, { ...options, set: [] }), {
    message: `${file}: the file is not text in UTF-8. Save it with that encoding.`,
  })
})
