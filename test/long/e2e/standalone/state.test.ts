// Finds the state of unmodified applications that stays behind in a lost region, and follows the printed fix.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RealApp } from '#test/rigs/real-app.ts'

const locationsOf = (app: RealApp, state: string): string[] =>
  app.latestJournal().state!.rows.flatMap((row) => (row.state === state ? row.location : []))

void test('Gitea loses its repositories and its stores, and passes with the printed block', async (context) => {
  const app = new RealApp(context, 'gitea')
  app.write('firedrill.yaml', app.read('topology.yaml'))
  const output = await app.firedrill(1, 'run', 'region-loss')
  assert.deepEqual(locationsOf(app, 'lost'), ['cache', 'sessions', 'queue', 'gitea:/home/git/data'])
  assert.doesNotMatch(app.read('drills/latest/record.json'), /PRIVATE KEY/)

  app.paste(output)
  await app.firedrill(0, 'run', 'region-loss')
  for (const location of ['db', 'gitea:/home/git/data'])
    assert.ok(locationsOf(app, 'verified').includes(location), location)
})
