// Finds the state of an unmodified Gitea that stays behind in a lost region, and follows the printed fix.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addScript, assertNoAlarm, evidenceOf, locationsOf, type Position } from '#test/rigs/app-state.ts'
import { RealApp } from '#test/rigs/real-app.ts'

void test('Gitea loses its repositories and its stores, and passes with the printed block', async (context) => {
  const app = new RealApp(context, 'gitea')
  app.write('firedrill.yaml', app.read('topology.yaml'))
  const output = await app.firedrill(1, 'run', 'region-loss')
  assert.deepEqual(locationsOf(app, 'lost'), ['cache', 'sessions', 'queue', 'gitea:/home/git/data'])
  const statuses = app.latestJournal().cases!.map(({ name, status }) => `${name} ${status}`)
  assert.deepEqual(statuses, ['at-rest fail', 'under-load skipped'])
  assert.doesNotMatch(app.read('drills/latest/cases/at-rest/record.json'), /PRIVATE KEY/)

  app.paste(output)
  await app.firedrill(0, 'run', 'region-loss', '--rate', '5')
  assert.doesNotMatch(app.read('drills/latest/record.json'), /PRIVATE KEY/)
  for (const location of ['db', 'gitea:/home/git/data'])
    assert.ok(locationsOf(app, 'verified').includes(location), location)
  assert.match(app.read('drills/latest/recovery-plan.md'), /cache, sessions and queue may still have data/)

  await assertNoAlarm(context, app, ['psql', '-U', 'gitea', '-c', 'ANALYZE'])

  await context.test("a plan's script that changes a row is named", async () => {
    await app.firedrill(0, 'plan', '--yes')
    const plan = app.read('recovery-plan.yaml')
    async function drillWith(statement: string, position: Position, exitCode: number): Promise<void> {
      app.write('recovery-plan.yaml', addScript(plan, ['psql', '-U', 'gitea', '-c', statement], position))
      await app.firedrill(exitCode, 'run', 'region-loss', '--case', 'at-rest')
    }
    await drillWith('UPDATE email_address SET is_activated = false', 'last', 2)
    assert.deepEqual(locationsOf(app, 'unverified'), ['db:email_address'])
    assert.match(evidenceOf(app, 'db:email_address'), /^1 of 1 row in email_address differs after the commands/)
    // Each write of the workload changes this value. The container that copies the files is already running.
    await drillWith('UPDATE repository SET num_milestones = 0', 'before the app starts', 1)
    assert.deepEqual(locationsOf(app, 'lost'), ['db:repository'])
    assert.match(evidenceOf(app, 'db:repository'), /^1 of 1 row in repository differs/)
  })
})
