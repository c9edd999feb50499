// Unmodified applications get their workload from one visit, with no edit. Miniflux is in test/e2e/compose/.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { parse } from 'yaml'
import { checkout } from '#world/host/checkout.ts'
import { RealApp } from '../../../rigs/real-app.ts'
import {
  saveGiteaIssue,
  saveRoundcubeContact,
  saveWagtailPage,
  saveWordPressPost,
  uploadWordPressImage,
} from '../../../rigs/visits.ts'

async function setUp(context: TestContext, name: string): Promise<RealApp> {
  const app = new RealApp(context, name)
  await app.firedrill(0, 'init')
  app.set('setup', app.example.setup ?? [])
  return app
}

async function drill(app: RealApp, keyColumn: readonly [table: string, column: string]): Promise<void> {
  await app.firedrill(0, 'run', '--case', 'db-reset')
  await app.assertLost(0, keyColumn)
}

void test("Wagtail's write creates a page, and does not update the one that autosave has created", async (context) => {
  const app = await setUp(context, 'wagtail')
  assert.match(await app.record(saveWagtailPage), /post: \S+\/pages\/add\/.*get: \S+\/pages\/\{id\}\/edit/s)
  await drill(app, ['wagtailcore_page', 'title'])
})

void test("Roundcube's error pages acknowledge no write, and its map shows that the inbox needs the mail server", async (context) => {
  const app = await setUp(context, 'roundcube')
  assert.match(await app.record(saveRoundcubeContact), /# This request reaches mail/)
  const unknown = await app.firedrill(2, 'run', '--case', 'db-reset')
  const { workload } = parse(app.read('firedrill.yaml')) as { workload: { write: object; requests: object } }
  const requests = new Map(Object.entries({ write: workload.write, ...workload.requests }))
  const advice = /(\S+) answered ‹[^›]*› with status 200[^‹]*‹contains: (".*?")›/g
  for (const [, name, text] of unknown.replaceAll(/\s+/g, ' ').matchAll(advice))
    Object.assign([requests.get(name!)].flat().at(-1)!, { contains: JSON.parse(text!) as string })
  app.set('workload', workload)
  await drill(app, ['contacts', 'firstname'])
  const map = await app.firedrill(0, 'map', '--service', 'mailserver', '--case', 'reset')
  assert.match(map.replaceAll(/\s+/g, ' '), /Connection to storage server failed/)
})

void test('a visit to Gitea gives an update through the proxy, and the same write from its HAR file', async (context) => {
  const app = await setUp(context, 'gitea')
  // The browser leaves the page after the save, so the HAR file may lack the response with the issue's ID.
  const readWrite = (): unknown => {
    const { write } = (parse(app.read('firedrill.yaml')) as { workload: { write: object } }).workload
    // The setup of the first recording has taken a placeholder's name.
    return JSON.stringify({ ...write, id: undefined }).replaceAll(/csrf\d/g, 'csrf')
  }
  const output = await app.record(saveGiteaIssue, 'visit.har')
  assert.match(output, /issues\/\{id\}\/title.*\{update\}/s)
  const [, marker = '', editMarker = ''] = /as its title: (\w+).*marker in it: (\w+)/s.exec(output)!
  const recorded = readWrite()
  await drill(app, ['issue', 'name'])
  const options = ['--har', 'visit.har', '--marker', marker, '--update-marker', editMarker]
  assert.match(await app.firedrill(3, 'record', ...options), /already has a workload/)
  await app.firedrill(0, 'record', ...options, '--yes')
  assert.deepEqual(readWrite(), recorded)
})

void test('WordPress reserves an ID for each post, and accepts an upload', async (context) => {
  const app = await setUp(context, 'wordpress')
  assert.match(await app.record(saveWordPressPost), /post-new\.php.*input\[name=post_ID\]/s)
  await drill(app, ['wp_posts', 'post_title'])
  assert.match(await app.record(uploadWordPressImage), /filename: '\{key\}\.png'/)
  await drill(app, ['wp_posts', 'post_title'])
})

void test("a script's order gives the Celery example its effect, which a killed worker then loses", async (context) => {
  const app = await setUp(context, 'celery')
  const script = `await fetch(process.env.FIREDRILL_URL + '/orders/k7ownword2x9qz4a', { method: 'PUT' })`
  assert.match(await app.firedrill(3, 'record', '--', process.execPath, '-e', script), /no write.*record --again/s)
  assert.match(
    await app.firedrill(0, 'record', '--again', '--marker', 'k7ownword2x9qz4a'),
    /query: SELECT key FROM receipts/,
  )
  assert.match(await app.firedrill(1, 'run', '--case', 'worker-crash'), /task_acks_late/)
})

void test('a planted password, cookie and token reach no file but .env, although the app repeats them', async (context) => {
  const app = await setUp(context, 'node-postgres')
  app.write('app.cjs', readFileSync(join(checkout, 'test/fixtures/leaky-login/app.cjs'), 'utf8'))
  app.write('pool.cjs', app.read('fixed/pool.cjs'))
  const script = `const post = (path, json, headers) =>
      fetch(process.env.FIREDRILL_URL + path, { method: 'POST', headers, body: JSON.stringify(json) })
    const login = await post('/login', { password: 'planted-pw-4kQ9-pw-4kQ9' })
    const headers = { cookie: login.headers.get('set-cookie'), 'x-grant': (await login.json()).grant }
    await post('/notes', { title: process.env.FIREDRILL_MARKER }, headers)`
  app.write('visit.mjs', script)
  const outputs = [await app.firedrill(0, 'record', '--', process.execPath, 'visit.mjs')]
  outputs.push(await app.firedrill(0, 'run', '--case', 'reset', '--junit', 'junit.xml', '--quote-logs', '--verbose'))
  const secret = /4kQ9|7Zr2|8Xn5/
  assert.doesNotMatch(outputs.join(), secret)
  assert.match(app.read('drills/latest/cases/db-reset/logs.ndjson'), /for the user with \*{3}/)
  assert.deepEqual(
    app
      .listFiles()
      .filter((path) => secret.test(app.read(path)))
      .toSorted(),
    ['.env', 'app.cjs', 'visit.mjs'],
  )
  assert.doesNotMatch(app.read('.env'), /7Zr2|8Xn5/)
})
