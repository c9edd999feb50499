// Records an unmodified Wagtail, and compares its data after the loss of its region.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertNoAlarm, locationsOf } from '#test/rigs/app-state.ts'
import { RealApp } from '#test/rigs/real-app.ts'
import { saveWagtailPage } from '#test/rigs/visits.ts'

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
  await app.firedrill(0, 'run', 'region-loss', '--rate', '3')
  await assertNoAlarm(context, app, 'psql -U "$POSTGRES_USER" -c ANALYZE')
})
