// Ties the advice that is marked as tested to the apps in examples/clients, and to their stored drills.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { librariesOf } from '#harness/advice/libraries.ts'
import { loadDefinition } from '#tools/experiment/definition.ts'
import { readResult } from '#tools/experiment/result.ts'
import { checkout } from '#world/host/checkout.ts'
import { casesOf, clientsOf, findUnprovenAdvice, readAppFile, testedFixes } from './client-tables.ts'

const clients = clientsOf(await readResult(join(checkout, 'docs/results/clients.json')))
/** The long tests of the real applications prove these instead. */
const provenByApplications = ['lib-pq', 'mysqlnd', 'psycopg2', 'synapse']

/** Ignores punctuation, and the ways in which Java names a property: `-Dname` and `setName`. */
function normalize(code: string): string {
  return ` ${code} `
    .replaceAll(/-D|\bset(?=[A-Z])/g, '')
    .replaceAll(/\W+/g, ' ')
    .toLowerCase()
}

for (const client of clients)
  void test(`${client.id} is recognized, and its advice has passed a drill`, () => {
    const { defaults, advised, fixes } = client
    const verdicts = advised.runs.map(({ verdict }) => verdict)
    assert.ok(verdicts.includes('pass') && !verdicts.includes('fail'), verdicts.join())
    assert.deepEqual(findUnprovenAdvice(client), [])
    for (const { name, status, advice } of casesOf(defaults))
      assert.ok(status !== 'fail' || advice.length > 0, `${name} failed without advice`)

    const source = normalize(readAppFile(client, 'advised.*'))
    for (const { remedy } of fixes)
      for (const [snippet] of (remedy.set ?? remedy.code!).matchAll(/`.+?`/g))
        assert.ok(source.includes(normalize(snippet)), `the advised app lacks ${snippet}`)

    const pins = readAppFile(client, '{package.json,go.mod,*.txt}')
    for (const { facts } of [defaults, advised])
      assert.ok(pins.includes(facts!['version']!), 'another version is pinned; repeat its drills')
  })

void test('no other advice is marked as tested', () => {
  const drilled = new Set(clients.flatMap(({ fixes }) => fixes.map(({ library }) => library)))
  const ids = Object.keys(librariesOf({})).filter((id) => !provenByApplications.includes(id))
  const unproven = ids.flatMap(testedFixes).filter(({ library }) => !drilled.has(library))
  assert.deepEqual(unproven, [])
})

void test('the stored result has every client of the experiment', async () => {
  const { variants } = await loadDefinition('clients')
  assert.deepEqual(
    clients.map(({ id }) => id),
    variants.map(({ name }) => name),
  )
})
