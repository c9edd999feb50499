// Tests that the advice for a client of examples/clients damages no data. The values come from the library's YAML file.
import assert from 'node:assert/strict'
import { cpSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { librariesOf } from '#explain/advice/libraries.ts'
import { instructionsOf } from '#explain/advice/remedies.ts'
import { buildImage } from '#test/reality/images.ts'
import type { ImageName } from '#test/rigs/rig.ts'
import { loadDefinition } from '#experiments/definition.ts'
import { checkout } from '#world/host/checkout.ts'
import type { Damage } from './damage.ts'
import { servers } from './servers.ts'
import { runTrial, type Plan } from './trial.ts'

const { variants } = await loadDefinition('clients')
export const clientInCi = 'node-postgres'
export const otherClients = variants.map(({ name }) => name).filter((name) => name !== clientInCi)

interface Variation extends Plan {
  readonly client: string
  /** Part of the image's name. */
  readonly name: string
  readonly settings: 'defaults' | 'advised'
  readonly replacements: readonly (readonly [string, string])[]
}

async function buildApp({ client, name, settings, replacements }: Variation): Promise<ImageName> {
  using copy = mkdtempDisposableSync(join(tmpdir(), 'firedrill-harm-'))
  cpSync(dirname(globSync(join(checkout, 'examples/clients/*', client))[0]!), copy.path, { recursive: true })
  const file = globSync(join(copy.path, client, `${settings}.*`))[0]!
  let source = readFileSync(file, 'utf8')
  for (const [text, replacement] of replacements) {
    assert.ok(source.includes(text), `the ${settings} app of ${client} lacks ${text}`)
    source = source.replace(text, () => replacement)
  }
  writeFileSync(file, source)
  return await buildImage(`harm-${client}-${name}`, copy.path, [`CLIENT=${client}`, `SETTINGS=${settings}`])
}

/** Builds take turns, so that they share their layers. */
let lastBuild: Promise<unknown> = Promise.resolve()

export async function damageOf(context: TestContext, variation: Variation): Promise<Damage[]> {
  const server = servers[variants.find(({ name }) => name === variation.client)!.facts!['database']!]!
  const build = lastBuild.then(async () => ({ serverImage: await server.build(), image: await buildApp(variation) }))
  lastBuild = Promise.allSettled([build])
  return runTrial({ ...variation, ...(await build), server }, (line) => context.diagnostic(line))
}

const linesOf = (snippet: string): string[] => snippet.split('\n').map((line) => line.trim())

export function testAdvice(client: string): void {
  const remedy = librariesOf({})[client]!.remedies[0]!
  const run = instructionsOf(remedy)
  const advice = [
    { name: 'run', ...run },
    { name: 'map', ...instructionsOf(remedy, 'shortest') },
  ]
  // Users may skip the statements for the server, whose timeouts would also hide a harmful one in the client.
  if (run.server !== null) advice.push({ name: 'run-without-server-settings', ...run, server: null })

  for (const { name, snippet, server } of advice)
    void test(`${client} damages no data with the advice of ${name}`, async (context) => {
      const damage = await damageOf(context, {
        client,
        name,
        settings: 'advised',
        replacements: linesOf(run.snippet).map((line, index) => [line, linesOf(snippet)[index]!]),
        serverSettings: server?.replaceAll('ROLE app', 'ROLE notes') ?? null,
        operations: ['write', 'transaction', 'bulk'],
        // After the long stall, the server may keep the abandoned transactions and their locks.
        troubles: ['short-stall', 'lock-wait', 'slow-statement', 'long-stall'],
      })
      assert.deepEqual(damage, [])
    })
}
