// Ties the advice that is marked as tested to the apps in examples/clients, and to their stored drills.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { librariesOf } from '#explain/advice/libraries.ts'
import { instructionsOf } from '#explain/advice/remedies.ts'
import { loadDefinition } from '#experiments/definition.ts'
import { readResult } from '#experiments/result.ts'
import { checkout } from '#world/host/checkout.ts'
import { confirmChannel, proofs, remedyOf } from '../harm/workers.ts'
import { casesOf, clientsOf, findUnprovenAdvice, readAppFile } from './client-tables.ts'

const clients = clientsOf(await readResult(join(checkout, 'docs/results/clients.json')))

const unindent = (code: string): string => code.replaceAll(/^\s+/gm, '')

for (const client of clients)
  void test(`${client.id} is recognized, and its advice has passed a drill`, () => {
    const { defaults, advised, remedy } = client
    const verdicts = advised.runs.map(({ verdict }) => verdict)
    assert.ok(verdicts.includes('pass') && !verdicts.includes('fail'), verdicts.join())
    for (const { name, status, advice } of casesOf(defaults))
      assert.ok(status !== 'fail' || advice.length > 0, `${name} failed without advice`)

    if (remedy.tested) {
      assert.deepEqual(findUnprovenAdvice(client), [])
      const source = unindent(readAppFile(client, 'advised.*'))
      assert.ok(source.includes(unindent(instructionsOf(remedy).snippet)), 'the advised app lacks the snippet')
    }

    const pins = readAppFile(client, '{package.json,go.mod,*.txt}')
    for (const { facts } of [defaults, advised])
      assert.ok(pins.includes(facts!['version']!), 'another version is pinned; repeat its drills')
  })

void test('no other advice is marked as tested', () => {
  const remedies = Object.values(librariesOf({})).flatMap((library) => library.remedies)
  const proven = [...clients.map(({ remedy }) => remedy), ...proofs.map(remedyOf), confirmChannel]
  assert.deepEqual(
    remedies.filter((remedy) => remedy.tested && !proven.includes(remedy)),
    [],
  )
})

void test("the fixed variant of publisher-confirms follows amqplib's advice", () => {
  const source = readFileSync(join(checkout, 'examples/pitfalls/publisher-confirms/shop.cjs'), 'utf8')
  assert.ok(unindent(source).includes(unindent(confirmChannel.snippet)))
})

void test('the stored result has every client of the experiment', async () => {
  const { variants } = await loadDefinition('clients')
  assert.deepEqual(
    clients.map(({ id }) => id),
    variants.map(({ name }) => name),
  )
})
