// A world with a generated second region is reset between drills. Data that survived could hide a loss in the next one.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { resultOf } from '#schema/journal/rules.ts'
import { regionA, regionB, regionPatterns } from '#features/second-region/topology.ts'
import { AttachmentsApp } from '#test/rigs/second-region.ts'
import { creationIdLabel, worldLabel } from '#world/docker/world-containers.ts'

// The case at rest would add a reset of its own.
const quickly = ['--case', 'under-load', '--rate', '10', '--set', 'decision=1s']
const listFiles = ['ls', '/tmp/attachments']

/** Runs a drill that ends in region b, and returns the keys of its writes. */
async function drillWithoutFailback(app: AttachmentsApp): Promise<ReadonlySet<string>> {
  const output = await app.firedrill(0, 'run', 'region-loss', '--skip-failback', ...quickly)
  assert.match(output, /failback\s+was\s+not\s+tested/)
  assert.match(app.read('drills/latest/report.md'), /Skipped .*failback.*: the drill ran with --skip-failback/)
  const journal = app.latestJournal()
  assert.deepEqual(
    journal.regions!.moves.map(({ command }) => command),
    ['failover'],
  )
  assert.notEqual(journal.rpo['database']!.lostCount, null)
  assert.equal(resultOf(journal, 'pages-survive').status, 'pass')
  assert.ok(journal.state!.rows.some(({ location, state }) => location === 'app:/static' && state === 'verified'))
  // The other files are from the setup and the workload's trial, which the snapshot includes.
  const operations = app.read('drills/latest/ops.ndjson')
  const files = await app.exec({ site: regionB, service: 'app-b' }, listFiles)
  const keys = new Set(files.filter((name) => operations.includes(`"${name}"`)))
  assert.ok(keys.size > 10)
  return keys
}

async function assertAbsent(app: AttachmentsApp, keys: ReadonlySet<string>): Promise<void> {
  const rows = await app.select('SELECT key FROM notes')
  const files = await app.exec({ site: regionA, service: 'app' }, listFiles)
  assert.ok(rows.includes('welcome') && files.includes('welcome'))
  assert.deepEqual(keys.intersection(new Set([...rows, ...files])), new Set())
}

function createApp(context: TestContext, pattern: string): AttachmentsApp {
  const app = new AttachmentsApp(context)
  app.set('second-region', { pattern, copy: ['app:/tmp/attachments'], interval: '2s' })
  if (pattern !== 'one-writer') return app
  // Both regions serve users, but a note can be read only in the region that has its file.
  app.set('workload', { write: { put: 'http://app:8080/notes/{key}' } })
  // This pattern's copies delete nothing, so a file that stayed in either region's bind mount would be found.
  app.write(
    'compose.yaml',
    app.read('compose.yaml').replace("volumes: ['./app", "volumes: ['./files:/tmp/attachments', './app"),
  )
  app.write('compose.yaml', app.read('compose.yaml').replace('    init: true\n', '    init: true\n    user: root\n'))
  return app
}

for (const pattern of regionPatterns)
  void test(`${pattern}: a second drill restores the snapshot, and has none of the first one's data`, async (context) => {
    const app = createApp(context, pattern)
    const earlierKeys = await drillWithoutFailback(app)

    app.set('accept', { parts: ['app:/var/tmp'] })
    const output = await app.firedrill(0, 'run', 'region-loss', ...quickly)
    assert.match(output, /restored world \S+ from its snapshot/)
    assert.doesNotMatch(output, /ran setup|failback\s+was\s+not\s+tested/)
    assert.equal(app.latestJournal().containerExits, undefined)
    // Region a now has whatever either region had.
    await app.assertFailedBack(app.latestJournal())
    await assertAbsent(app, earlierKeys)
  })

void test('after an edit, the setup is repeated on empty volumes, even if a killed drill still has them mounted', async (context) => {
  const app = createApp(context, 'pilot-light')
  const earlierKeys = await drillWithoutFailback(app)
  {
    await using world = await app.openWorld()
    const { Config } = await world.docker.getContainer(await world.id({ site: regionA, service: 'db' })).inspect()
    const holders = (await world.containers()).filter(({ service }) => /^(app|db)(-b)?$/.test(service))
    const Labels = { [worldLabel]: world.name, [creationIdLabel]: Config.Labels[creationIdLabel]! }
    for (const { id } of holders)
      await world.docker.createContainer({
        Image: 'firedrill-debian',
        Cmd: ['true'],
        Labels,
        HostConfig: { VolumesFrom: [id] },
      })
  }

  app.write('app.cjs', `${app.read('app.cjs')}// edited\n`)
  const output = await app.firedrill(0, 'run', 'region-loss', ...quickly)
  assert.match(output, /setting up world \S+ again: a file, variable or image of the stack has changed/)
  await assertAbsent(app, earlierKeys)
})
