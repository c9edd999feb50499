// Plants violations of the project's lint rules in a temporary project, so that concurrent image builds do not see them.
import assert from 'node:assert/strict'
import { cp, symlink, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { runProcess } from '#util/child-process.ts'

/** [folder, forbidden line, rule that must report it] */
const forbidden: readonly (readonly [string, string, string?])[] = [
  ['src/world', "export type { One } from './planted-1.ts'", 'no-cycle'],
  ['src/world', "export type { Other } from '#world/planted-by-a-test/planted-0.ts'", 'no-cycle'],
  ['src/schema', "import '#util/clock.ts'"],
  ['src/util', "import '#containers/wan/tun.ts'"],
  ['services', "import '#world/host/checkout.ts'"],
  ['orchestrator', "import '#harness/drill/run-drill.ts'"],
  ['orchestrator/controller/core', "import 'node:fs'"],
  ['services/gate/core', "import '#util/clock.ts'"],
  ['src/world', "import '#orchestrator/controller/core/step.ts'"],
  ['chaos', "import 'dockerode'"],
  ['src/harness/runbook', "import '#harness/measure/measure.ts'"],
  ['src/harness/measure', "import '#harness/drill/run-drill.ts'"],
  ['src/harness/report', "import '#harness/drill/run-drill.ts'"],
  ['src/harness/drill', "import '#services/gate/app.ts'"],
  ['src/harness/measure', "import '../../registry.ts'"],
  ['src/harness/measure', "import '#world/registry.ts'"],
  ['src/harness/measure', "import 'node:fs/promises'"],
  ['src/harness/record', "import '#harness/report/html.tsx'"],
  ['src/harness/drill', "import '#tools/fuzz/schedule.ts'"],
  ['src/harness/drill', "import '../../plugin.ts'"],
  ['src/tools', "import '#shipped-stacks/reference/stack.ts'"],
  ['src/cli', "import '#shipped-stacks/reference/stack.ts'"],
  ['src/stacks/compose', "import '#services/shared/ports.ts'"],
  ['orchestrator/agent/core', "import '#services/shared/clients/etcd.ts'"],
  ...['src/stacks/compose', 'shipped-stacks/reference', 'shipped-stacks/multi-writer', 'shipped-stacks/new'].flatMap(
    (folder) =>
      ['#harness/stack.ts', '#world/up.ts', '../../../chaos/fault.ts', '#cli/shared.ts'].map(
        (path) => [folder, `export type { Any } from '${path}'`] as const,
      ),
  ),
  ['src/cli', "import '#services/gate/app.ts'"],
  ['orchestrator/agent/core', "import 'node:fs/promises'"],
  ['orchestrator/controller/core', "import '#orchestrator/controller/calls.ts'"],
  ['orchestrator/controller/core', "import '../../calls.ts'"],
  ['services/bridge/core', "import '../../copier.ts'"],
  ['test/simulate', "import '#orchestrator/agent/node.ts'"],
  ['src/containers', "import '#services/gate/app.ts'"],
  ['src/containers/client/drivers', "import '#databases/registry.ts'"],
  ['src/harness/measure', "import '#databases/registry.ts'"],
  ['src/databases', "import '#containers/client/create-driver.ts'"],
  ['src/databases', "import '#world/host/checkout.ts'"],
  ...['src/world', 'chaos', 'src/harness', 'src/harness/drill', 'src/harness/workloads'].flatMap((folder) =>
    ['#stacks/compose/stack.ts', '../../shipped-stacks/reference/stack.ts', '#services/shared/reference/epoch.ts'].map(
      (path) => [folder, `import '${path}'`] as const,
    ),
  ),
  ['src/world', "import '../../chaos/heal.ts'"],
  ['services', "import '#world/host/checkout.ts'"],
  ...[
    'src/util',
    'services',
    'orchestrator',
    'chaos',
    'src/world',
    'src/harness/measure',
    'src/harness/drill',
    'src/cli',
  ].map((folder) => [folder, 'export const deadline = Date.now() + 1000', 'no-restricted-properties'] as const),
  ...['services', 'orchestrator', 'src/world', 'src/harness/drill', 'src/cli'].map(
    (folder) =>
      [folder, `import type { Region } from '#schema/sites.ts'\nexport const region: Region = 'a'`, 'TS2322'] as const,
  ),
]

test('the linter rejects layering violations, wall-clock deadlines and hard-coded regions', async (context) => {
  const planted = forbidden.map(([folder, line, rule = 'no-restricted-imports'], index) => {
    return { folder: join(folder, 'planted-by-a-test'), line, rule, index }
  })
  const root = await mkdtemp(join(tmpdir(), 'firedrill-lint-rules-'))
  context.after(() => rm(root, { recursive: true }))
  for (const each of ['oxlint.config.ts', 'tsconfig.json', 'package.json', 'src/schema'])
    await cp(join(checkout, each), join(root, each), { recursive: true, filter: (path) => !path.endsWith('.test.ts') })
  await symlink(join(checkout, 'node_modules'), join(root, 'node_modules'))
  for (const { folder, line, index } of planted) {
    await mkdir(join(root, folder), { recursive: true })
    await writeFile(join(root, folder, `planted-${index}.ts`), `${line}\n`)
  }
  const linter = join(checkout, 'node_modules', '.bin', 'oxlint')
  const folders = new Set(planted.map(({ folder }) => folder))
  const { exitCode, stdout } = await runProcess([linter, '--type-aware', '--type-check', '--format=unix', ...folders], {
    cwd: root,
  })
  assert.notEqual(exitCode, 0)
  for (const { folder, line, rule, index } of planted)
    assert.match(stdout, new RegExp(`${folder}/planted-${index}\\.ts.*${rule}`), line)
})
