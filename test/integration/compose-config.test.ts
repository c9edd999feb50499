// Checks with `docker compose config` that a valid topology gives every container an environment that it can parse.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { standardLayout } from '#schema/topology/layout.ts'
import { referenceTopology } from '#services/shared/reference/topology.ts'
import { loadHostConfig } from '#util/config.ts'
import { runProcess } from '#util/child-process.ts'
import { ensureCompose } from '#world/docker/compose.ts'
import { composeYaml } from '#world/docker/compose-yaml.ts'
import { diskKeeper } from '#schema/topology/disks.ts'
import { roleLabel } from '#schema/world/labels.ts'
import { configuredRole } from '#shipped-stacks/reference/deployment/services.ts'
import { readTopology } from '#world/topology-environment.ts'
import { loadWorldConfig } from '#services/shared/reference/config.ts'
import { loadSiteConfig } from '../fixtures/reference-layouts.ts'
import { referenceComposeFile } from '../fixtures/compose-files.ts'

interface Effective {
  readonly services: Readonly<
    Record<string, { readonly environment: Readonly<Record<string, unknown>>; readonly mem_limit?: unknown }>
  >
  readonly volumes: Readonly<
    Record<string, { readonly driver_opts?: { readonly o: string }; readonly labels: Readonly<Record<string, string>> }>
  >
}

for (const settings of [
  {},
  { commit: 'async', 'max-loss': '0s', steering: { mode: 'dns', ttl: '0s' }, 'accept-data-loss': true },
  { home: 'c', steering: { mode: 'dns', ttl: '24h' }, 'max-loss': '24h' },
  { 'max-loss': '33.3s', steering: 'anycast-glb', disks: '0.3GiB' },
])
  test(`compose and every container accept ${JSON.stringify(settings)}`, async () => {
    const folder = await mkdtemp(join(tmpdir(), 'firedrill-compose-'))
    try {
      const wanted = referenceTopology.parse(settings)
      await writeFile(join(folder, 'compose.yml'), composeYaml(referenceComposeFile(wanted, { creationId: 'x' }, 7777)))
      const config = loadHostConfig()
      const { command } = await ensureCompose(config, () => {})
      const ended = await runProcess([...command, '-f', join(folder, 'compose.yml'), 'config'], {
        environment: config.environment,
      })
      assert.equal(ended.exitCode, 0, ended.stderr)
      const { services, volumes } = parse(ended.stdout) as Effective
      for (const [name, { environment }] of Object.entries(services)) {
        // The keeper is a shell script, which needs no topology.
        if (name === diskKeeper.service) continue
        const given = Object.fromEntries(Object.entries(environment).map(([key, value]) => [key, String(value)]))
        if (name === 'wan') loadWorldConfig(given)
        else loadSiteConfig(given)
        assert.deepEqual(readTopology(Object.entries(given).map(([key, value]) => `${key}=${value}`)), wanted, name)
      }
      for (const region of standardLayout.regions) {
        const { labels } = volumes[`postgres-${region}`] ?? {}
        assert.equal(labels?.[roleLabel], configuredRole(region, wanted.home))
        assert.equal(labels?.['firedrill.made'], 'x')
      }
      for (const name of ['wan', 'postgres-b']) assert.match(String(services[name]?.mem_limit), /^[1-9]/, name)
    } finally {
      await rm(folder, { recursive: true })
    }
  })
