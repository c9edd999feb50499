import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ResponseSummary } from '#schema/load/http-template.ts'
import { isInstaller, lacksSchema } from '../start/setup/symptoms.ts'
import { type PageRequest, pagesOfPort } from './port-pages.ts'
import { withAddition } from './edit-topology.ts'
import { nameRequests, suggestWorkload } from './find-requests.ts'

const origin = 'http://app:8080'
const page = { request: '', status: 200, body: '', hasRateLimit: false }
const links = (...urls: string[]): string => urls.map((url) => `<a class="x" href="${url}">`).join('')

/** Returns the paths that were requested and exist. */
async function crawlSite(serve: (path: string, host?: string) => Partial<ResponseSummary> | undefined) {
  const visit = async ({ url, headers }: PageRequest) => {
    assert.equal(new URL(url).origin, origin)
    const response = { ...page, ...(serve(url.slice(origin.length), headers['Host']) ?? { status: 404 }) }
    return { succeeded: 1, problem: null, response }
  }
  const entrance = { origin, healthPaths: [], publicHosts: ['shop.example'] }
  const pages = await Array.fromAsync(pagesOfPort(entrance, { visit, isSecret: (text) => text.includes('hunter2') }))
  return pages.flatMap(({ url, response }) => (response?.status === 200 ? url.slice(origin.length) : []))
}

test('the crawl follows only harmless links of the app itself', async () => {
  const own = links('x/1?a=1&amp;b=2', 'x/2?a=3&b=4', 'http://localhost:1/x/local', 'https://shop.example/x/public')
  const others = links('//other.example/x', '/x/sign_out', '/x?do=dropAll', '/x/a.png', '/x?t=hunter2', 'mailto:x')
  const body = `${own}${others}<form action="/x/form"></form><a href="/x/9" data-turbo-method="post">`
  const found = await crawlSite((path) => (/^\/(x|$)/.test(path) ? { body: path === '/' ? body : '' } : undefined))
  assert.deepEqual(found, ['/', '/x/1?a=1&b=2', '/x/local', '/x/public'])
})

for (const markup of [
  '<a title="a > b" data-confirm="Sure?" href="/x">',
  '<a href="/x" title="a > b" data-method=post>',
  '<a href="/x" data-confirm="Move <b>it</b>?">',
  `<a onclick="return confirm('Sure?')" href="/x">`,
  '<A HREF="/x" HX-POST="/x">',
  '<div hx-confirm="Sure?"><a href="/x">',
  '<a href="/x"></a><a href="/x" data-turbo-method="post">',
  '<!-- <a href="/x"> -->',
  `<script>'<a href="/x">'</script>`,
])
  test(`the crawl does not follow ${markup}`, async () => {
    const body = `<a title="a > b" href='/y'></a>${markup}`
    assert.deepEqual(await crawlSite((path) => (/^\/[xy]?$/.test(path) ? { body } : undefined)), ['/', '/y'])
  })

test('the crawl of an endless site ends', async () => {
  assert.ok((await crawlSite((path) => ({ body: links(`${path}a`, `${path}b`) }))).length < 50)
})

for (const refusal of [{ status: 400 }, { status: 301, location: 'https://shop.example/' }])
  test(`the crawl sends the public name after status ${refusal.status}`, async () => {
    assert.equal((await crawlSite((_path, host) => (host === 'shop.example' ? {} : refusal)))[0], '/')
  })

test('the crawl uses the GET operations of an OpenAPI document that need no parameter', async () => {
  const paths = {
    '/a': { get: {} },
    '/b/{id}': { get: {} },
    '/c': { post: {} },
    '/d': { get: { parameters: [{ required: true }] } },
  }
  const body = JSON.stringify({ servers: [{ url: 'https://api.example/v1' }], paths })
  const found = await crawlSite((path) => (/^\/(openapi|v1\/)/.test(path) ? { body } : undefined))
  assert.deepEqual(found, ['/openapi.json', '/v1/a'])
})

test('found requests get distinct names that are not reserved', () => {
  const urls = ['/', '/?p=1', '/api/v1/Notes/7', '/wp-login.php', '/check'].map((path) => origin + path)
  assert.deepEqual(nameRequests(urls), ['home', 'home-2', 'v1-notes', 'wp-login', 'check-2'])
})

test('an addition keeps the text of the topology', () => {
  for (const [before, added, after] of [
    ['setup:\n    - in: [x] # why', '\nworkload: a', '\n\n# next\ndrills:   {}\n'],
    ['setup: |\r\n  x', '\r\nworkload: a', '\r\n'],
    ['compose: x', '\nworkload: a', ''],
    ['{ compose: x', ', workload: a', ' }'],
  ] as const)
    assert.equal(withAddition(before + after, 'workload: a'), before + added + after)
})

test('steps are appended to an existing setup', () => {
  const added = 'setup:\n  - post: a\n    json: {}'
  assert.equal(withAddition('setup:\n- in: x # why\nb: 1', added), 'setup:\n- in: x # why\n- post: a\n  json: {}\nb: 1')
  assert.equal(withAddition('setup: [{ in: 1.10 }]', added), 'setup: [{ in: 1.10 }, { post: a, json: {} }]')
})

test('an installer and missing tables are recognized, but not a page or a log that mentions them', () => {
  assert.ok(isInstaller({ ...page, location: 'http://app/admin/install.php' }))
  assert.ok(isInstaller({ ...page, body: '<form><input id="x" name="db_host">' }))
  assert.ok(!isInstaller({ ...page, body: '<title>Git</title><a href="/install">Easy to install</a><form>' }))
  assert.ok(
    ['relation "users" does not exist', "Table 'a.b' doesn't exist", 'PendingMigrationError'].every(lacksSchema),
  )
  assert.ok(!lacksSchema('No pending migrations to apply.'))
})

test('the suggested workload keeps the headers that the search needed', () => {
  assert.equal(
    suggestWorkload({ url: `${origin}/`, headers: { Host: 'localhost' } }),
    `workload: { check: { get: ${origin}/PATH, headers: { Host: localhost } } }`,
  )
})
