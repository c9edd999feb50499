// Finds the state of unmodified applications that stays behind in a lost region, and follows the printed fix.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RealApp } from '#test/rigs/real-app.ts'
import { saveWagtailPage } from '#test/rigs/visits.ts'

const locationsOf = (app: RealApp, state: string): string[] =>
  app.latestJournal().state!.rows.flatMap((row) => (row.state === state ? row.location : []))

const evidenceOf = (app: RealApp, location: string): string =>
  app.latestJournal().state!.rows.find((row) => row.location === location)!.evidence

type Position = 'before the app starts' | 'last'

function addScript(plan: string, command: string | readonly string[], position: Position): string {
  const step = `  - ${JSON.stringify({ exec: { in: 'db-b', command } })}\n`
  const index = position === 'last' ? plan.length : plan.lastIndexOf('  - start:')
  return plan.slice(0, index) + step + plan.slice(index)
}

void test('Gitea loses its repositories and its stores, and passes with the printed block', async (context) => {
  const app = new RealApp(context, 'gitea')
  app.write('firedrill.yaml', app.read('topology.yaml'))
  const output = await app.firedrill(1, 'run', 'region-loss')
  assert.deepEqual(locationsOf(app, 'lost'), ['cache', 'sessions', 'queue', 'gitea:/home/git/data'])
  const statuses = app.latestJournal().cases!.map(({ name, status }) => `${name} ${status}`)
  assert.deepEqual(statuses, ['at-rest fail', 'under-load skipped'])
  assert.doesNotMatch(app.read('drills/latest/cases/at-rest/record.json'), /PRIVATE KEY/)

  app.paste(output)
  await app.firedrill(0, 'run', 'region-loss')
  assert.doesNotMatch(app.read('drills/latest/record.json'), /PRIVATE KEY/)
  for (const location of ['db', 'gitea:/home/git/data'])
    assert.ok(locationsOf(app, 'verified').includes(location), location)
  assert.match(app.read('drills/latest/recovery-plan.md'), /cache, sessions and queue may still have data/)

  await context.test("a plan's script that changes a row is named, and a harmless one passes", async () => {
    await app.firedrill(0, 'plan')
    const plan = app.read('recovery-plan.yaml')
    async function drillWith(statement: string, position: Position, exitCode: number): Promise<void> {
      app.write('recovery-plan.yaml', addScript(plan, ['psql', '-U', 'gitea', '-c', statement], position))
      await app.firedrill(exitCode, 'run', 'region-loss', '--case', 'at-rest')
    }
    await drillWith('ANALYZE', 'before the app starts', 0)
    await drillWith('UPDATE email_address SET is_activated = false', 'last', 2)
    assert.deepEqual(locationsOf(app, 'unverified'), ['db:email_address'])
    assert.match(evidenceOf(app, 'db:email_address'), /^1 of 1 row in email_address differs after the commands/)
    // Each write of the workload changes this value. The container that copies the files is already running.
    await drillWith('UPDATE repository SET num_milestones = 0', 'before the app starts', 1)
    assert.deepEqual(locationsOf(app, 'lost'), ['db:repository'])
    assert.match(evidenceOf(app, 'db:repository'), /^1 of 1 row in repository differs/)
  })
})

void test("a plan's script that changes a row of MariaDB is named, and a harmless one passes", async (context) => {
  const app = new RealApp(context, 'wordpress')
  app.write('firedrill.yaml', app.read('topology.yaml'))
  await app.firedrill(0, 'plan')
  const plan = app.read('recovery-plan.yaml')
  async function drillWith(statement: string, position: Position, exitCode: number): Promise<void> {
    const command = `mariadb -ublog -p"$MYSQL_PASSWORD" blog -e "${statement}"`
    app.write('recovery-plan.yaml', addScript(plan, command, position))
    await app.firedrill(exitCode, 'run', 'region-loss', '--case', 'at-rest')
  }
  await drillWith("UPDATE wp_comments SET comment_author = 'nobody'", 'last', 2)
  assert.deepEqual(locationsOf(app, 'unverified'), ['db:wp_comments'])
  assert.match(evidenceOf(app, 'db:wp_comments'), /^1 of 1 row in wp_comments differs after the commands/)
  const changeNewest = "UPDATE wp_term_taxonomy SET taxonomy = 'category' ORDER BY term_id DESC LIMIT 5"
  await drillWith(changeNewest, 'before the app starts', 1)
  assert.deepEqual(locationsOf(app, 'lost'), ['db:wp_term_taxonomy'])
  assert.match(evidenceOf(app, 'db:wp_term_taxonomy'), /^5 of \d+ rows in wp_term_taxonomy differ/)
  await drillWith('ANALYZE TABLE wp_comments', 'before the app starts', 0)
})

void test("Wagtail's volume of media is unverified until the printed block accepts it", async (context) => {
  const app = new RealApp(context, 'wagtail')
  const compose = app
    .read('compose.yaml')
    .replace('    build: .\n', "    build: .\n    volumes: ['media:/srv/media']\n")
  app.write('compose.yaml', `${compose}volumes:\n  media:\n`)
  await app.firedrill(0, 'init')
  app.set('setup', app.example.setup)
  await app.record(saveWagtailPage)
  const output = await app.firedrill([1, 2], 'run', 'region-loss')
  assert.deepEqual(locationsOf(app, 'unverified'), ['wagtail:/srv/media'])

  app.paste(output)
  await app.firedrill(0, 'run', 'region-loss')
})
