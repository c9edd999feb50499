// Unmodified Miniflux, from `init` to a drill with a recorded write, in one world. It exits until its migrations have run.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RealApp } from '#test/rigs/real-app.ts'
import { saveMinifluxCategory } from '#test/rigs/visits.ts'

/** Deletes one acknowledged write of each case. */
const loseWrite = `CREATE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DELETE FROM categories WHERE id = NEW.id; RETURN NULL; END';
  CREATE TRIGGER lose AFTER INSERT ON categories FOR EACH ROW WHEN (NEW.title ~ '00000003') EXECUTE FUNCTION lose()`

void test('Miniflux needs only its setup, and every edit continues in the same world', async (context) => {
  const app = new RealApp(context, 'miniflux')
  const { setup, workload } = app.example
  await app.firedrill(0, 'init')
  app.set('setup', [{ in: 'miniflux', command: ['miniflux', '-migrat'] }])
  assert.match(await app.firedrill(3, 'run'), /is kept.*setup\[0\]: the command exited with status 2.*not defined/s)

  app.set('setup', setup)
  assert.match(await app.firedrill(0, 'map', '--dry-run'), /ran setup\[1\].*found a workload.*miniflux -> db/s)
  assert.match(
    app.read('firedrill.yaml'),
    /# The services that the app uses.*get: http:..miniflux:8080\/ \} # reaches db/s,
  )
  const sinceMs = await app.runningSinceMs()

  app.set('workload', { ...workload, headers: {} })
  assert.match(await app.firedrill(3, 'run'), /POST http:..miniflux.*Status: 401.*Body: .*unauthorized/is)

  // A second API key of the same name would be refused.
  app.set('setup', setup.toSpliced(1, 0, { in: 'db', command: ['psql', '-U', 'miniflux', '-c', loseWrite] }))
  app.set('workload', workload)
  const trial = await app.firedrill(0, 'validate', '--workload', '--topology', 'firedrill.yaml')
  const [token] = await app.select('SELECT token FROM api_keys')
  assert.match(trial, /^write: POST \S+ -> 201 \(.+\)$/m)
  assert.ok(!trial.includes(token!))
  app.set('workload', { ...workload, write: { put: 'http://miniflux:8080/v1/categories/1', json: { title: '{key}' } } })
  assert.match(await app.firedrill(3, 'validate', '--workload'), /replaced the key of the first/)
  assert.equal(await app.runningSinceMs(), sinceMs)

  const recorded = await app.record(async (page, marker) => {
    await page.goto('/')
    await assert.rejects(page.evaluate("fetch('http://real.invalid/')"))
    await saveMinifluxCategory(page, marker)
    await page.goto('/keys/create')
    await page.fill('[name=description]', 'Nightly export')
    await page.click('form [type=submit]:visible')
    await page.getByText('Nightly export').waitFor()
  })
  assert.match(recorded, /Blocked a request to real\.invalid.*stores its key in categories/s)
  const topology = app.read('firedrill.yaml')
  assert.match(topology, /# The services that the app uses.*password: '\$\{ADMIN_PASSWORD\}'.*category\/save/s)
  assert.match(recorded, /Every new world repeats your visit/)
  const [, included = ''] = /include: (\S+?\.yaml)/.exec(topology) ?? []
  assert.match(app.read(included), /keys\/save/)
  assert.match(topology, /workload:.*pages:.*\/history/s)
  assert.doesNotMatch(topology + app.read(included), /not-a-real|[\w-]{40}/)
  await app.firedrill(1, 'run', '--case', 'new-address')
  assert.equal(app.latestCases()[0]?.advice?.[0]?.library, 'lib/pq')
  await app.assertLost(1)
  assert.deepEqual(await app.select('SELECT description FROM api_keys ORDER BY id'), ['drill', 'Nightly export'])
})
