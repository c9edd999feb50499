// The patterns of a generated second region, and its fence.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { regionB } from '#features/second-region/topology.ts'
import { runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'
import { AttachmentsApp } from '#test/rigs/second-region.ts'

void test('the pattern backup restores the latest dump, and counts the writes after it', async (context) => {
  const app = new AttachmentsApp(context)
  const journal = await app.drillUnderLoad(0, 'region-loss', 'pattern=backup')
  assert.ok(journal.rpo['database']!.lostCount! > 0)
  await app.assertFailedBack(journal)
})

void test('with one writer, a planned switchover and its failback lose nothing', async (context) => {
  const app = new AttachmentsApp(context)
  // Both regions serve users, but a note can be read only in the region that has its file.
  app.set('workload', { write: { put: 'http://app:8080/notes/{key}' } })
  const journal = await app.drill(0, 'planned-switchover', 'pattern=one-writer')
  assert.equal(journal.rpo['database']!.lostCount, 0)
  assert.match(journal.state!.rows.find(({ location }) => location === 'db')!.evidence, /rows in 1 table, .* are equal/)
  await app.assertFailedBack(journal)
})

const partition = join(checkout, 'test/fixtures/partition-with-users.yaml')

void test('without the fence, a partition causes a split brain', async (context) => {
  const app = new AttachmentsApp(context)
  const journal = await app.drill(1, partition, 'pattern=active-passive')
  assert.equal(journal.rules.find(({ id }) => id === 'no-split-brain')!.status, 'fail')
  // The promoted server is the source of truth, although the old primary has more writes.
  assert.notEqual(journal.rto.restoredMs, null)
})

void test('with the fence, the old primary accepts no write after a partition', async (context) => {
  const app = new AttachmentsApp(context)
  const journal = await app.drillUnderLoad(0, 'region-partition', 'pattern=active-passive')
  await app.assertFailedBack(journal)
})

void test('a copy of a path that does not exist is an error', async (context) => {
  const app = new AttachmentsApp(context)
  const output = await app.firedrill(
    3,
    'run',
    'region-loss',
    '--set',
    'topology.second-region.copy=[app:/tmp/atachments]',
  )
  assert.match(output, /app has no \/tmp\/atachments/)
})

void test('the commands on the page for the person on call move the app and bring it back', async (context) => {
  const app = new AttachmentsApp(context)
  await app.firedrill(0, 'run', 'region-loss', '--case', 'under-load', '--skip-failback', '--rate', '10')
  const page = app.read('drills/latest/recovery-plan.md')
  await app.firedrill(0, 'down')
  await app.firedrill(0, 'up', '--set', 'second-region.active=true')
  await app.firedrill(0, 'fault', 'inject', 'power-loss', 'region a', '--for', '1h')
  const run = (script: string) => runProcess(['sh', '-ec', `PATH=${checkout}:$PATH\n${script}`], { cwd: app.folder })
  async function follow(section: string): Promise<void> {
    for (const step of section.split(/^### /m).slice(1)) {
      const [command, check] = Array.from(step.matchAll(/^```sh\n(.*?)^```$/gms), ([, script]) => script!)
      // The decision has no command.
      if (command === undefined) continue
      const early = await run(check!.replaceAll(/ --within \S+/g, ''))
      assert.equal(early.exitCode, 1, `the check must fail before its step: ${check}${early.stderr}`)
      for (const script of [command, check!]) {
        const { exitCode, stdout, stderr } = await run(script)
        assert.equal(exitCode, 0, `${script}\n${stdout}${stderr}`)
      }
    }
  }

  const [failover, failback] = page.split('## Fail back')
  await follow(failover!)
  const write = "fetch('http://localhost:8080/notes/manual', { method: 'PUT' }).then(({ ok }) => console.log(ok))"
  assert.deepEqual(await app.exec({ site: regionB, service: 'app-b' }, ['node', '-e', write]), ['true'])

  await follow(failback!)
  assert.deepEqual(await app.select("SELECT key FROM notes WHERE key = 'manual'"), ['manual'])
  assert.match(app.read('db-a.dump'), /^welcome$/m)
  assert.ok(app.listFiles().includes('app-a-files-1/welcome'))
})
