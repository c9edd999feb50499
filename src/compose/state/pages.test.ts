import assert from 'node:assert/strict'
import { test } from 'node:test'
import { comparePage, isSpoiled } from '#judge/measure/pages/compare.ts'
import { newKey } from '#util/keys.ts'
import type { Browse } from './browser.ts'
import { type Collection, collectPages } from './collect.ts'
import { revisitPages } from './revisit.ts'

const html = (text: string): string => `<html><body><h1>Wiki</h1>${text}</body></html>`
const links = (...paths: string[]): string => paths.map((path) => `<a href="${path}">more</a>`).join('')
const article = html('<p>The first paragraph of a long article about rivers</p><p>Its second one is about lakes</p>')

const pathsOf = ({ pages }: Collection) => pages.map(({ address }) => address.path)
const vanishedIn = ({ dropped }: Collection) =>
  dropped.flatMap(({ name, isUnlinked, responses }) => (isUnlinked || isSpoiled(responses) ? name : []))

/** A page that is null is an image. Those under /my/ need a valid login. An action redirects to `/`. */
function createApp(pages: Record<string, string | null>, stated: readonly string[] = []) {
  const actions: Record<string, () => void> = {}
  const app = { pages, actions, requested: [] as string[], isOldLoginValid: true, isLoggedIn: true }
  function respond(path: string, hasSession: boolean) {
    const body = path.startsWith('/my/') && !hasSession ? html('<input type="password">') : app.pages[path]
    return {
      url: `http://app${path}`,
      status: body === undefined ? 404 : 200,
      body: body === undefined ? '' : body,
      length: 100,
    }
  }
  const browse: Browse = async ({ request, path = `/api/${request}` }, { login, keepsLogin }) => {
    if (login === 'new') app.isLoggedIn = true
    if (keepsLogin) return { response: undefined, responses: [], isAccepted: true, id: null, hasLogin: true }
    app.requested.push(path)
    actions[path]?.()
    const hasSession = login === 'old' ? app.isOldLoginValid : app.isLoggedIn
    const own = respond(path, hasSession)
    const isRedirected = path in actions && own.status === 404
    const responses = isRedirected ? [{ ...own, status: 303, location: '/' }, respond('/', hasSession)] : [own]
    return { response: responses.at(-1), responses, isAccepted: own.status === 200, id: null, hasLogin: true }
  }
  const site = { browse, concurrency: 1, requests: ['write'], pages: stated, ignored: [/^\/ignored/], redact: String }
  return Object.assign(app, {
    collect: (tried: readonly string[] = []) => collectPages(site, tried, { pages: 20, withinMs: Infinity }),
    async revisit(collection: Collection) {
      const { revisited } = await revisitPages(collection.pages, site, async () => {})
      return revisited.flatMap(({ address, before, after, withOldLogin = after }) => {
        const [latest, old] = [after, withOldLogin].map((page) => comparePage(before, page).symptom?.kind)
        return old === undefined ? [] : `${address.path} ${latest ?? `old ${old}`}`
      })
    },
  })
}

test('all stated pages are compared unless they are accepted, and no link is followed', async () => {
  const stated = ['/files/{id}', ...Array.from({ length: 50 }, (_, index) => `/articles/${index}`)]
  const pages = Object.fromEntries(
    [...stated, '/', '/linked', '/ignored'].map((path) => [path, html(links('/linked'))]),
  )
  const app = createApp({ ...pages, '/api/write': '{}', '/files/{id}': null }, [...stated, '/ignored'])
  const collection = await app.collect()
  assert.deepEqual(pathsOf(collection), stated)
  assert.deepEqual(new Set(app.requested), new Set(['/api/write', ...stated]))
  assert.deepEqual(await app.revisit(collection), [])
  assert.deepEqual(pathsOf(await app.collect(collection.tried)), ['/files/{id}'], 'a later write has pages of its own')
  delete app.pages['/files/{id}']
  assert.deepEqual(await app.revisit(collection), ['/files/{id} status'])
})

test('a stated page that does not work is named', async () => {
  const { pages, failed } = await createApp({ '/': html(''), '/api/write': '{}' }, ['/', '/gone']).collect()
  assert.deepEqual([pages.length, failed], [1, ['/gone']])
})

test('it collects pages, images, downloads and the URLs of an API, and follows no dangerous link', async () => {
  const unsafe = ['/logout', '/uploads/1/delete', '/star?_wpnonce=1', '/ignored/a', '/healthz', 'http://other/page']
  const app = createApp({
    '/api/write': JSON.stringify({ url: 'https://cdn.example.com/files/new.png' }),
    '/': html(`${links('/prices.txt', '/spa', ...unsafe)}<img src="/logo.png"><a href="/ban" data-method="post">x</a>`),
    '/files/new.png': null,
    '/logo.png': null,
    '/prices.txt': 'prices',
  })
  app.pages['/spa'] = app.pages['/']!
  const collection = await app.collect()
  assert.deepEqual(
    new Set(pathsOf(collection)),
    new Set(['/', '/api/write', '/files/new.png', '/logo.png', '/prices.txt']),
  )
  assert.deepEqual(vanishedIn(collection), [])
  for (const path of [...unsafe, '/page', '/ban']) assert.ok(!app.requested.includes(path), path)
})

test('it skips no download for its name', async () => {
  const files = [
    '/setup-guide.pdf',
    '/bus-stop.jpg',
    '/status.pdf',
    '/get?file=delete.zip',
    '/download/reset-guide',
    '/a.js',
  ]
  const app = createApp({ '/': html(links(...files)), ...Object.fromEntries(files.map((path) => [path, null])) })
  assert.deepEqual(new Set(pathsOf(await app.collect())), new Set(['/', ...files]))
})

for (const order of [
  ['/item', '/usun'],
  ['/usun', '/item'],
])
  test(`it reports an item that the crawl of ${order.join(' and ')} has deleted`, async () => {
    const app = createApp({ '/': html(`<p>All items</p>${links(...order)}`), '/item': article })
    app.actions['/usun'] = () => {
      delete app.pages['/item']
      app.pages['/'] = html('<p>All items</p>')
    }
    assert.deepEqual(new Set(vanishedIn(await app.collect())), new Set(order))
  })

test('it logs in again after a link that logs out, and never follows that link again', async () => {
  const app = createApp({ '/': html(links('/wyloguj', '/my/article')), '/my/article': article })
  app.actions['/wyloguj'] = () => (app.isLoggedIn = false)
  const collection = await app.collect()
  assert.deepEqual([pathsOf(collection), vanishedIn(collection)], [['/', '/my/article'], []])
  await app.revisit(collection)
  await app.collect(collection.tried)
  assert.equal(app.requested.filter((path) => path === '/wyloguj').length, 1)
})

test('it reports the pages behind a logout that looks like a page', async () => {
  const app = createApp({ '/': html(links('/wyloguj', '/my/article')), '/wyloguj': 'Pa', '/my/article': article })
  app.actions['/wyloguj'] = () => (app.isLoggedIn = false)
  assert.deepEqual(vanishedIn(await app.collect()), ['/my/article'])
})

test('it separates lost data from a lost session, and from the rows that the load has added', async () => {
  const app = createApp({
    '/': html(links('/article', '/list', '/my/settings') + '<img src="/photo.png">'),
    '/article': article,
    '/list': html('<li>An entry from the setup, with a long title</li><li>Another one of these entries</li>'),
    '/my/settings': html('<p>Your settings</p>'),
    '/photo.png': null,
  })
  const collected = await app.collect()
  assert.deepEqual(await app.revisit(collected), [])

  app.isOldLoginValid = false
  app.pages['/article'] = html('<p>Nie można odczytać danych tego artykułu.</p>')
  app.pages['/list'] = html(`<li>${newKey()}</li>`)
  delete app.pages['/photo.png']
  assert.deepEqual((await app.revisit(collected)).toSorted(), [
    '/article text',
    '/my/settings old login',
    '/photo.png status',
  ])
})

test('it reaches the attachment of the oldest item in a list that leads with the newest', async () => {
  const issues = [12, 11, 10, 9, 8, 1].map((id) => `/issues/${id}`)
  const app = createApp({
    '/api/write': '{}',
    '/': html(links(...issues)),
    ...Object.fromEntries(issues.map((path) => [path, html(`Issue ${path}`)])),
    '/issues/1': html(links('/attachments/invoice.txt')),
    '/attachments/invoice.txt': 'paid',
  })
  assert.ok(pathsOf(await app.collect()).includes('/attachments/invoice.txt'))
})
