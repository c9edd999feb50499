import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadDefinition } from '../load/definition.ts'
import { automaticSuccession, chooseSuccessor } from './inventory.ts'

/** Describes the successor that a service of the east has in the west. */
async function successorOf(service: string, variables: Readonly<Record<string, string>>): Promise<string> {
  const overrides = Object.entries(variables).map(([name, value]) => `environment.${name}=${value}`)
  const definition = await loadDefinition('test/fixtures/regional-copies/topology.yaml', undefined, overrides)
  const { instances } = definition.topology
  const lost = instances.find((instance) => instance.service === service)!
  const serving = instances.filter(({ site }) => site !== lost.site)
  const choice = chooseSuccessor(lost, serving, definition, automaticSuccession.namesIn(definition))
  return `${choice.successor?.service ?? 'nothing'}${choice.hasOtherSettings ? ' with other settings' : ''}`
}

const unaliased = { WEST_ALIAS: 'other' }

const cases = [
  ['the workload calls it in the west', 'app-east', {}, 'app-west'],
  ['they share an alias', 'worker-east', { WEST_ARGUMENT: 'west' }, 'worker-west'],
  ['they have the same command and variables', 'worker-east', { ...unaliased, WEST_APP: 'app-east' }, 'worker-west'],
  ['their variables differ', 'worker-east', unaliased, 'worker-west with other settings'],
  ['only its image is in the west', 'worker-east', { ...unaliased, WEST_ARGUMENT: 'west' }, 'nothing'],
] as const

for (const [title, service, variables, expected] of cases)
  void test(`${service} is replaced by ${expected} if ${title}`, async () =>
    assert.equal(await successorOf(service, variables), expected))
