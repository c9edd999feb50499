import assert from 'node:assert/strict'
import { test } from 'node:test'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { faultKinds } from '#chaos/library.ts'
import { faultForms, readForm } from './fault-form.ts'
import { runbookCatalogue } from './catalogue.ts'
import '#cli/stacks.ts'

const layout = referenceTopology.parse({ backups: true })
const forms = new Map(faultForms(layout).map((form) => [form.kind, form]))

void test('every fault kind has a form with a summary and valid initial values', () => {
  assert.ok(!forms.has('dns-fail'))
  const withDns = { ...layout, steering: 'dns' } as const
  const all = new Map(faultForms(withDns).map((form) => [form.kind, form]))
  assert.deepEqual(
    [...all.keys()],
    faultKinds().filter(
      (kind) => !['database-failover', 'command', 'connection-refused', 'rolling-restart'].includes(kind),
    ),
  )
  // Required fields that have no default.
  const needed: Readonly<Record<string, Record<string, string>>> = {
    'process-crash': { process: 'node' },
    'clock-skew': { by: '+90s' },
  }
  for (const [kind, form] of all) {
    assert.notEqual(form.summary, '', kind)
    const values = Object.fromEntries(form.fields.map((field) => [field.name, field.initial]))
    const read = readForm(withDns, { kind, ...values, ...needed[kind] })
    assert.ok('spec' in read, `${kind}: ${JSON.stringify(read)}`)
    assert.equal(read.spec.for, 30_000)
  }
})

void test('a field shows the hint from the schema and suggests only valid values', () => {
  const target = forms.get('power-loss')?.fields[0]
  assert.deepEqual(target?.suggestions, ['region a', 'region b', 'region c'])
  assert.equal(
    target.hint,
    'A region, such as "region a", "region of primary", "region of a standby" or "random region". "all regions" selects all at once (regions: a, b, c)',
  )
  assert.equal(target.required, true)
  const skewed = forms.get('clock-skew')?.fields[0]?.suggestions ?? []
  assert.ok(skewed.includes('controller.*') && !skewed.includes('glb.na'))
  const link = forms.get('link-degrade')?.fields ?? []
  assert.deepEqual(
    link.map((field) => [field.name, field.type]),
    [
      ['target', 'text'],
      ['for', 'text'],
      ['class', 'choice'],
      ['port', 'number'],
      ['reset', 'yes-no'],
      ['delay', 'text'],
      ['jitter', 'number'],
      ['loss', 'number'],
      ['reorder', 'number'],
      ['bandwidth', 'text'],
    ],
  )
})

void test('dotted fields become nested objects, and empty fields use their defaults', () => {
  const read = readForm(layout, {
    kind: 'partition',
    target: 'region a',
    for: '',
    clients: 'stay',
    class: '',
    'flap.down': '2s',
    'flap.up': '3s',
  })
  assert.ok('spec' in read, JSON.stringify(read))
  const { id, ...spec } = read.spec
  assert.match(id, /^partition-[0-9a-f]{6}$/)
  assert.deepEqual(spec, {
    kind: 'partition',
    target: 'region a',
    for: 600_000,
    background: false,
    clients: 'stay',
    flap: { down: 2000, up: 3000 },
  })
})

void test('each validation error names its field', () => {
  const problemsOf = (values: Record<string, string>): unknown => {
    const read = readForm(layout, values)
    return 'problems' in read ? read.problems.map((each) => each.field) : read
  }
  assert.deepEqual(problemsOf({ kind: 'power-loss', target: 'region d', for: 'soon' }), ['for', 'target'])
  assert.deepEqual(problemsOf({ kind: 'link-degrade', target: 'a -> b', loss: '2' }), ['loss'])
  assert.deepEqual(problemsOf({ kind: 'partition', target: 'region a', 'flap.down': 'x', 'flap.up': '1s' }), [
    'flap.down',
  ])
  assert.deepEqual(problemsOf({ kind: 'power-loss' }), ['target'])
  assert.deepEqual(problemsOf({ kind: 'earthquake', target: 'region a' }), ['kind'])
})

void test('a plain stack is offered only the faults, targets and runbooks that it supports', async () => {
  const plain = faultForms(plainTopology)
  assert.doesNotMatch(plain.map(({ kind }) => kind).join(), /kafka|postgres|fence|clock-skew/)
  const targets = plain.find(({ kind }) => kind === 'container-pause')?.fields[0]?.suggestions.join() ?? ''
  assert.match(targets, /db3\.ap-southeast-2/)
  assert.doesNotMatch(targets, /pod|client/)
  const runbooks = await runbookCatalogue(plainTopology)
  assert.deepEqual(runbooks.find(({ name }) => name === 'region-loss')?.otherTopology, [])
  assert.doesNotMatch(runbooks.map(({ name }) => name).join(), /kafka|switchover/)
})
