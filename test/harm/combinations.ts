// Drills an app of examples/clients that has only a part of its advice.
import assert from 'node:assert/strict'
import { cpSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadDefinition } from '#experiments/definition.ts'
import { journal } from '#schema/journal/journal.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { checkout } from '#world/host/checkout.ts'
import { clients, copyApp } from './clients.ts'

const definition = await loadDefinition('clients')
const topologies: Record<string, string> = { Postgres: 'postgres', MariaDB: 'mysql', Redis: 'redis' }

/**
 * Drills the advised app without some of its code, as the experiment `clients` would.
 * @returns the verdict of each case
 */
export async function drillWithout(client: string, omitted: readonly string[], cases: readonly string[]) {
  using copy = mkdtempDisposableSync(join(tmpdir(), 'firedrill-combination-'))
  for (const folder of ['clients', 'apps/postgres', 'mariadb'])
    cpSync(join(checkout, 'examples', folder), join(copy.path, folder), { recursive: true })
  const replacements = omitted.map((text) => [text, ''] as const)
  copyApp({ client, settings: 'advised', replacements }, join(copy.path, 'clients'))

  const variant = definition.variants.find(({ name }) => name === client)!
  const settings = { ...definition.set, ...variant.set, 'environment.SETTINGS': 'advised' }
  const world = ['--world', testWorldName(client)]
  try {
    const { stdout, stderr } = await firedrill(
      'run',
      'database-failover',
      `--topology=${join(copy.path, 'clients', topologies[clients[client]!.database]!)}.yaml`,
      `--case=${cases.join()}`,
      ...Object.entries(settings).map(([key, value]) => `--set=${key}=${String(value)}`),
      ...world,
      '--no-dashboard',
      '--json',
    )
    assert.notEqual(stdout, '', stderr)
    const result = journal.parse(JSON.parse(stdout))
    return result.cases?.map(({ status }) => status) ?? [result.verdict]
  } finally {
    await firedrill('down', ...world)
  }
}
