import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { caseTable } from '#plan/cases/table.ts'
import { checkout } from '#world/host/checkout.ts'
import { failoverPairs, servicePairs } from './pairs.ts'

const pairs = [...failoverPairs, ...servicePairs]

for (const [command, selection] of [
  ['run', 'inRun'],
  ['map', 'inMap'],
] as const)
  void test(`each default case of ${command} has a real event (see "Real events" in HACKING.md)`, () => {
    const defaults = caseTable
      .filter((row) => row[selection] !== undefined && !(command === 'map' && row.isOnRequestInMap))
      .map(({ name }) => name)
    const missing = defaults.filter((name) => !pairs.some(({ cases }) => cases[command]?.endsWith(`-${name}`)))
    assert.deepEqual(missing, [])
  })

void test('the topologies of the pairs exist', () => {
  const paths = pairs.flatMap(({ broken, sound }) => [broken.topology, sound.topology])
  assert.deepEqual(
    paths.filter((path) => !existsSync(join(checkout, path))),
    [],
  )
})
