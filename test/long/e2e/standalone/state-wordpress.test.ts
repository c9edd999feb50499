// Compares the data of an unmodified WordPress after the loss of its region.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addScript, assertNoAlarm, evidenceOf, locationsOf, type Position } from '#test/rigs/app-state.ts'
import { RealApp } from '#test/rigs/real-app.ts'

void test("a plan's script that changes a row of MariaDB is named, and a harmless one passes", async (context) => {
  const app = new RealApp(context, 'wordpress')
  app.write('firedrill.yaml', app.read('topology.yaml'))
  const commandOf = (statement: string): string => `mariadb -ublog -p"$MYSQL_PASSWORD" blog -e "${statement}"`
  await app.firedrill(0, 'run', 'region-loss', '--rate', '5')
  await assertNoAlarm(context, app, commandOf('ANALYZE TABLE wp_comments'))

  await app.firedrill(0, 'plan', '--yes')
  const plan = app.read('recovery-plan.yaml')
  async function drillWith(statement: string, position: Position, exitCode: number): Promise<void> {
    app.write('recovery-plan.yaml', addScript(plan, commandOf(statement), position))
    await app.firedrill(exitCode, 'run', 'region-loss', '--case', 'at-rest')
  }
  await drillWith("UPDATE wp_comments SET comment_author = 'nobody'", 'last', 2)
  assert.deepEqual(locationsOf(app, 'unverified'), ['db:wp_comments'])
  assert.match(evidenceOf(app, 'db:wp_comments'), /^1 of 1 row in wp_comments differs after the commands/)
  const changeNewest = "UPDATE wp_term_taxonomy SET taxonomy = 'category' ORDER BY term_id DESC LIMIT 5"
  await drillWith(changeNewest, 'before the app starts', 1)
  assert.deepEqual(locationsOf(app, 'lost'), ['db:wp_term_taxonomy'])
  assert.match(evidenceOf(app, 'db:wp_term_taxonomy'), /^5 of \d+ rows in wp_term_taxonomy differ/)
})
