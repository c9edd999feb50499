import '#cli/register.ts'
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test, type TestContext } from 'node:test'
import { selectValue } from '#util/html.ts'
import {
  type App,
  type AppRequest,
  type Browser,
  editMarker,
  formApp,
  jsonApp,
  marker,
  password,
  record,
} from '#test/fixtures/recorder-apps.ts'

async function submit(browser: Browser, page: string, action: string, fields: Record<string, string | File>) {
  const csrf = selectValue({ selector: '[name=csrf]' }, (await browser(page)).text)!
  const entries = Object.entries<string | File>({ csrf, ...fields })
  const body = entries.some(([, value]) => value instanceof File) ? new FormData() : new URLSearchParams()
  for (const [name, value] of entries) body.append(name, value as string)
  return browser(action, { method: 'POST', body })
}

const saveNote = (fields: Record<string, string | File>) => async (browser: Browser) => {
  await submit(browser, '/login', '/login', { 'user[password]': 'mistyped' })
  await submit(browser, '/login', '/login', { 'user[password]': password })
  await submit(browser, '/new', '/preview', { title: marker })
  const { headers } = await submit(browser, '/new', '/notes', fields)
  await browser(headers.get('location')!)
}

test('a visit to forms gives the login, the write and the read, without what the app does not need', async (context) => {
  const { workload, variables } = await record(context, formApp(), saveNote({ title: `${marker} costs $5`, tags: '' }))
  const csrf = { selector: 'input[name=csrf]' }
  assert.deepEqual(variables, { APP_PASSWORD: password })
  assert.partialDeepStrictEqual(workload, {
    login: [
      { get: '/login', capture: { csrf } },
      { post: '/login', form: { csrf: '{csrf}', 'user[password]': '${APP_PASSWORD}' }, redirect: '/' },
      { get: '/new', capture: { csrf2: csrf } },
    ],
    headers: { Host: 'localhost:8000', Origin: 'http://localhost:8000' },
    read: { get: '/notes/{id}?saved=1' },
  })
  assert.deepEqual(workload['write'], {
    post: '/notes',
    form: { csrf: '{csrf2}', title: '{key} costs $$5' },
    redirect: String.raw`/notes/\d+\?saved=\d+`,
    id: { header: 'Location', regex: String.raw`notes/(\d+)` },
  })
})

test('each write fetches a token that is valid only once', async (context) => {
  const { workload } = await record(context, formApp({ isSingleUse: true }), saveNote({ title: marker }))
  assert.partialDeepStrictEqual(workload['write'], [{ get: '/new' }, { post: '/notes' }])
})

test('the form of a wiki page has the key in its URL', async (context) => {
  const { workload } = await record(context, formApp(), async (browser) => {
    await submit(browser, '/login', '/login', { 'user[password]': password })
    await submit(browser, `/new?title=K${marker.slice(1)}`, '/notes', { title: marker })
    await browser('/notes/1')
  })
  assert.partialDeepStrictEqual(workload['write'], [{ get: '/new?title={key}' }, { post: '/notes' }])
})

test('a link with the date is no read, because it would fail tomorrow', async (context) => {
  const visit = async (browser: Browser) => {
    await saveNote({ title: marker })(browser)
    await browser(`/2027/01/${marker}`)
  }
  assert.partialDeepStrictEqual((await record(context, formApp(), visit)).workload['read'], {
    get: '/notes/{id}?saved=1',
  })
})

test('an upload keeps its bytes, and has the key in its name', async (context) => {
  const photo = new File([new Uint8Array([0xff, 0xd8, 0, 0x80])], `${marker}.jpg`, { type: 'image/jpeg' })
  const { workload } = await record(context, formApp(), saveNote({ photo }))
  const upload = { filename: '{key}.jpg', type: 'image/jpeg', file: './upload' }
  assert.deepEqual((workload['write'] as { multipart: { photo: object } }).multipart.photo, upload)
})

const gif = Buffer.from('GIF89a\xff;', 'latin1')

/** Stores the title of each upload that it accepts. */
function uploadApp(accepts: (request: AppRequest, earlier: readonly AppRequest[]) => boolean): App {
  return () => {
    const uploads: AppRequest[] = []
    return (request) => {
      if (request.route.startsWith('GET'))
        return uploads.some(({ route }) => route.includes(request.route.slice(4))) ? [200, request.route] : [404]
      return accepts(request, uploads) ? [201, { count: uploads.push(request) }] : [422]
    }
  }
}

async function recordUpload(context: TestContext, app: App, query: string, init: RequestInit) {
  const { workload } = await record(context, app, async (browser) => {
    await browser(`/files/${marker}${query}`, { method: 'POST', ...init })
    await browser(`/files/${marker}`)
  })
  return workload['write'] as { body?: unknown; multipart?: object }
}

test('each file of the write gets contents of its own, unless that would break its format', async (context) => {
  const body = new FormData()
  const files = { 'a.gif': gif, 'a.txt': 'log', 'a.svg': '<svg/>', 'a.csv': 'a,b', 'a.json': '{}', 'b.txt': marker }
  for (const [name, content] of Object.entries(files)) body.set(name, new File([content], name))
  const app = uploadApp(() => true)
  assert.partialDeepStrictEqual((await recordUpload(context, app, '', { body })).multipart, {
    'a.gif': { file: './upload', unique: true },
    'a.txt': { text: 'log\nfiredrill-{key}\n' },
    'a.svg': { text: '<svg/>\n<!-- firedrill-{key} -->\n' },
    'a.csv': { text: 'a,b' },
    'a.json': { text: '{}' },
    'b.txt': { text: '{key}' },
  })
  const raw = { body: 'a log', headers: { 'content-type': 'application/octet-stream' } }
  assert.equal((await recordUpload(context, app, '?name=a.txt', raw)).body, 'a log\nfiredrill-{key}\n')
})

test('a picture is unique if the app refuses duplicates, and unchanged if it verifies the size', async (context) => {
  const refusing = uploadApp(({ body }, earlier) => earlier.every((other) => !other.body.equals(body)))
  assert.deepEqual((await recordUpload(context, refusing, '', { body: gif })).body, { file: './upload', unique: true })
  const verifying = uploadApp(({ body, route }) => route.endsWith(`size=${body.length}`))
  assert.deepEqual((await recordUpload(context, verifying, '?size=8', { body: gif })).body, { file: './upload' })
})

test('a write that changes one item is refused', async (context) => {
  await assert.rejects(record(context, formApp({ overwrites: true }), saveNote({ title: marker })), /create a new item/)
})

type Api = (method: string, path: string, json?: object) => Promise<{ id: string }>

const useApi = (visit: (api: Api) => Promise<unknown>) => async (browser: Browser) => {
  const headers: Record<string, string> = { 'content-type': 'application/json', 'x-request-id': randomUUID() }
  const api: Api = async (method, path, json) =>
    JSON.parse((await browser(`/api${path}`, { method, headers, body: json ? JSON.stringify(json) : null })).text) as {
      id: string
    }
  const { data } = (await api('POST', '/auth', { email: 'a@example.test', password })) as unknown as {
    data: { access: string }
  }
  headers['authorization'] = `Bearer ${data.access}`
  await visit(api)
}

test('a single-page app gets a new token, the new ID of its workspace and new client IDs', async (context) => {
  const visit = useApi(async (api) => {
    const [workspace] = (await api('GET', '/workspaces')) as unknown as [{ id: string }]
    const { id } = await api('POST', `/${workspace.id}/tasks`, { id: randomUUID(), title: marker, due: null })
    await api('GET', `/tasks/${id}`)
  })
  const { workload, variables } = await record(context, jsonApp, visit)
  assert.deepEqual(Object.keys(variables), ['APP_PASSWORD'])
  assert.partialDeepStrictEqual(workload, {
    headers: { Authorization: 'Bearer {token}' },
    read: { get: '/api/tasks/{id}' },
  })
  assert.match(JSON.stringify(workload['write']), /"json":\{"id":"\{uuid\d?\}","title":"\{key\}"\}/)
})

test('an ID of the browser stays the same, although each write needs an ID of its own', async (context) => {
  const app: App = () => {
    const notes = new Map<unknown, unknown>()
    let device: unknown
    return ({ route, headers, json }) => {
      if (route === 'POST /login') device = headers['device']
      if (device === undefined || headers['device'] !== device) return [401]
      if (route === 'POST /notes' && notes.has(json['id'])) return [409]
      if (route === 'POST /notes') notes.set(json['id'], json['title'])
      return [200, { id: json['id'], title: notes.get(route.split('/')[2]) }]
    }
  }
  const [id, headers] = [randomUUID(), { device: randomUUID() }]
  const { workload } = await record(context, app, async (browser) => {
    await browser('/login', { method: 'POST', headers, body: JSON.stringify({ password }) })
    await browser('/notes', { method: 'POST', headers, body: JSON.stringify({ id, title: marker }) })
    await browser(`/notes/${id}`, { headers })
  })
  assert.deepEqual(workload['headers'], { Device: '${APP_DEVICE}' })
})

test('an editor that first creates an empty item does so in each write', async (context) => {
  const visit = useApi(async (api) => {
    const { id } = await api('POST', '/notes', {})
    await api('PATCH', `/notes/${id}`, { id, title: marker, folder_id: 1 })
    await api('GET', `/notes/${id}`)
  })
  assert.partialDeepStrictEqual((await record(context, jsonApp, visit)).workload['write'], [
    { post: '/api/notes', capture: { note: '/id' } },
    { patch: '/api/notes/{note}', body: '{"id":{note},"title":"{key}","folder_id":1}' },
  ])
})

test('a write that is stored only by a later step includes that step', async (context) => {
  const visit = useApi(async (api) => {
    const { id } = await api('POST', '/carts', { title: marker })
    await api('POST', `/carts/${id}/order`, {})
    await api('GET', `/orders/${marker}`)
  })
  assert.partialDeepStrictEqual((await record(context, jsonApp, visit)).workload['write'], [
    { post: '/api/carts', capture: { cart: '/id' } },
    { post: '/api/carts/{cart}/order' },
  ])
})

test('a change that the write needs becomes the setup, although no page has shown it', async (context) => {
  const visit = useApi(async (api) => {
    const project = await api('POST', '/projects', {})
    const { id } = await api('POST', `/projects/${project.id}/tasks`, { title: marker })
    await api('GET', `/tasks/${id}`)
  })
  const { setup, workload } = await record(context, jsonApp, visit)
  assert.partialDeepStrictEqual(setup, [
    { post: '/api/auth', json: { password: '${APP_PASSWORD}' }, capture: { token: '/data/access' } },
    { post: '/api/projects', headers: { Authorization: 'Bearer {token}' } },
  ])
  assert.partialDeepStrictEqual(workload['write'], { post: '/api/projects/1/tasks' })
})

/** A single-page app without an account. It stores cards and notes, and tracks the page that the user has opened. */
const vaultApp: App = () => {
  const items = new Map<string, object>()
  const session = `sid=${randomUUID()}`
  let ownerPassword: unknown
  return ({ route, headers, json }) => {
    const isSignUp = route === 'POST /owner' && ownerPassword === undefined
    if (isSignUp) ownerPassword = json['password']
    const isLogin = route === 'POST /login' && json['password'] === ownerPassword
    if (isSignUp || isLogin) return [200, {}, { 'set-cookie': session }]
    if (route === 'POST /owner' || headers.cookie !== session) return [401]
    if (route === 'POST /track') return [200, {}]
    if (route === 'GET /catalog') return [200, { text: 'x'.repeat(2 ** 20) }]
    const id = randomUUID()
    if (route.startsWith('POST')) return [201, items.set(id, { id, ...json }).get(id)!]
    const [, , wanted = '', part] = route.split('/')
    const item = items.get(wanted)
    if (item === undefined) return [404]
    return [200, part === undefined ? item : []]
  }
}

const fillVault = (accountPaths: readonly string[]) => async (browser: Browser) => {
  const post = async (path: string, json: object) =>
    JSON.parse((await browser(path, { method: 'POST', body: JSON.stringify(json) })).text) as { id: string }
  for (const path of accountPaths) await post(path, { password })
  await browser('/catalog')
  await post('/track', { page: 'cards' })
  const card = await post('/cards', { name: 'Billing', password: 'planted-secret' })
  const note = await post('/notes', { title: marker })
  for (const path of [`/cards/${card.id}`, `/notes/${note.id}`, `/notes/${note.id}/history`]) await browser(path)
}

test('the first account and the other data become the setup, and their pages are compared', async (context) => {
  const { setup, workload, variables } = await record(context, vaultApp, fillVault(['/owner', '/login']))
  assert.deepEqual(
    setup.map(({ post, capture }) => [post, capture]),
    [
      ['/owner', undefined],
      ['/login', undefined],
      ['/track', undefined],
      ['/cards', { card: '/id' }],
    ],
  )
  assert.deepEqual(workload['pages'], ['/cards/{card}', '/notes/{id}/history'])
  assert.deepEqual(variables, { APP_PASSWORD: password, APP_PASSWORD2: 'planted-secret' })
})

test('a sign-up is refused as the login', async (context) => {
  await assert.rejects(record(context, vaultApp, fillVault(['/owner'])), /log out and in/)
})

/** Notes with a version, a file, a search, a list that shows the first note only, and an export that has broken. */
function notesApp({ exports = true } = {}): App {
  return () => {
    const notes: Record<string, unknown>[] = []
    return ({ route, json }) => {
      const [, method, id, rest] = /^(\w+) \/notes\/(\d+)(.*)/.exec(route) ?? []
      const note = notes[Number(id) - 1]
      if (route === 'POST /notes') {
        const created = { id: notes.length + 1, title: json['title'], lock: 0, revision: randomUUID() }
        notes.push(created)
        return [201, created]
      }
      if (route === 'GET /notes') return [200, notes.slice(0, 1)]
      if (route.startsWith('GET /search?q='))
        return [200, notes.flatMap(({ title }) => (title === route.split('=')[1] ? String(title).toUpperCase() : []))]
      if (note === undefined) return [404]
      if (rest === '/file') return [200, 'PNG', { 'content-type': 'image/png' }]
      if (rest === '/export') return exports ? [200, note] : [500]
      if (method === 'GET') return [200, note]
      if (json['lock'] !== note['lock'] || json['revision'] !== note['revision'] || json['folder_id'] !== 1)
        return [409]
      return [
        200,
        Object.assign(note, { title: json['title'], lock: Number(note['lock']) + 1, revision: randomUUID() }),
      ]
    }
  }
}

async function editNote(browser: Browser): Promise<void> {
  const { text } = await browser('/notes', { method: 'POST', body: JSON.stringify({ title: marker }) })
  const { lock, revision } = JSON.parse(text) as Record<string, unknown>
  await browser('/notes/1', {
    method: 'PUT',
    body: JSON.stringify({ title: editMarker, lock, revision, folder_id: 1 }),
  })
  for (const path of ['/notes', `/search?q=${editMarker}`, '/notes/1', '/notes/1/file', '/notes/1/export'])
    await browser(path)
}

test("an edit becomes the update, which first requests the item's version", async (context) => {
  const { workload } = await record(context, notesApp(), editNote)
  assert.partialDeepStrictEqual(workload['update'], [
    { get: '/notes/{id}', capture: { lock: '/lock', revision: '/revision' } },
    { put: '/notes/{id}', body: '{"title":"{update}","lock":{lock},"revision":"{revision}","folder_id":1}' },
  ])
})

test('each request that showed the item becomes a read, unless it is a list or fails in the replay', async (context) => {
  const { workload, dropped } = await record(context, notesApp(), editNote, notesApp({ exports: false }))
  assert.deepEqual(workload['read'], { get: '/notes/{id}' })
  assert.deepEqual(workload['reads'], {
    'notes-file': { get: '/notes/{id}/file' },
    search: { get: '/search?q={update}' },
  })
  assert.deepEqual(dropped, ['GET /notes/1/export was left out, because it got status 500 in the replay.'])
})

test('an item that is selected by its key needs no ID, and plain text stays a body', async (context) => {
  const app: App = () => {
    const notes = new Map<string, string>()
    return ({ route, form }) => {
      const [method, key = ''] = route.split(' /')
      if (method === 'PUT') notes.set(key, [...form.keys()].join() || key)
      return notes.has(key) ? [200, method === 'PUT' ? key : notes.get(key)!] : [404]
    }
  }
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  const { workload } = await record(context, app, async (browser) => {
    for (const request of [{ method: 'PUT' }, { method: 'PUT', headers, body: editMarker }, {}])
      await browser(`/${marker}`, request)
  })
  assert.deepEqual(workload['write'], { put: '/{key}' })
  assert.partialDeepStrictEqual(workload['update'], { put: '/{key}', body: '{update}' })
})

test('a search that lags gets more time instead of being left out', async (context) => {
  const lagging: App = () => {
    const handle = notesApp()()
    const asked = new Set<string>()
    return (request) => {
      const isEarly = request.route.startsWith('GET /search') && !asked.has(request.route)
      asked.add(request.route)
      return isEarly ? [200, []] : handle(request)
    }
  }
  const { workload } = await record(context, notesApp(), editNote, lagging)
  assert.partialDeepStrictEqual(workload['reads'], { search: { within: '30s' } })
})

test("a folder's list is no read, although the write returns the folder's ID", async (context) => {
  const app: App = () => {
    const titles: unknown[] = []
    return ({ route, json }) => {
      if (route === 'POST /notes') return [201, { folder_id: 1, count: titles.push(json['title']) * 10 }]
      if (route === 'GET /folders/1') return [200, { folder: 'Inbox', titles }]
      return titles.includes(route.slice('GET /'.length)) ? [200, route] : [404]
    }
  }
  const { workload } = await record(context, app, async (browser) => {
    await browser('/notes', { method: 'POST', body: JSON.stringify({ title: marker }) })
    for (const path of [`/${marker}`, '/folders/1']) await browser(path)
  })
  assert.deepEqual([workload['reads'], workload['pages']], [undefined, ['/folders/1']])
})

test('an edit that creates another item is left out', async (context) => {
  const { workload, dropped } = await record(context, notesApp(), async (browser) => {
    for (const title of [marker, `${marker} ${editMarker}`])
      await browser('/notes', { method: 'POST', body: JSON.stringify({ title }) })
    await browser('/notes/1')
  })
  assert.equal(workload['update'], undefined)
  assert.match(dropped.join(), /POST \/notes was left out, because it changed nothing/)
})

test('a token is not saved even if neither its name nor its value looks like one', async (context) => {
  const app: App = () => {
    const notes = new Set<unknown>()
    return ({ route, headers, json }) => {
      if (route === 'POST /enter') return [200, { grant: 'planted-grant', ticket: 'planted-ticket' }]
      if (headers['x-grant'] !== 'planted-grant' || headers['x-tenant'] !== 'planted-tenant-7') return [401]
      if (route === 'POST /notes?t=planted-ticket') return [201, { count: notes.add(json['title']).size }]
      return notes.has(route.slice('GET /'.length)) ? [200, route] : [404]
    }
  }
  const { workload, variables } = await record(context, app, async (browser) => {
    const headers = { 'x-grant': 'planted-grant', 'x-tenant': 'planted-tenant-7' }
    await browser('/enter', { method: 'POST', body: JSON.stringify({ password }) })
    await browser('/notes?t=planted-ticket', { method: 'POST', headers, body: JSON.stringify({ title: marker }) })
    await browser(`/${marker}`, { headers })
  })
  assert.doesNotMatch(JSON.stringify(workload), /planted/)
  assert.deepEqual(Object.values(variables), [password, 'planted-tenant-7'])
})

test("the value of a password input, a login's address and a prefilled text stay out of the workload", async (context) => {
  const app: App = () => {
    const notes = new Set<unknown>()
    return ({ route, form }) => {
      if (route === 'GET /')
        return [200, '<input name=email><input name=pin type=PASSWORD><input name=go value="Log in">']
      if (route === 'POST /enter')
        return form.get('pin') === '739184' ? [200, '<input name=phone value="+1 555">'] : [401]
      if (route === 'POST /notes') return [201, { count: notes.add(form.get('title')).size }]
      return notes.has(route.slice('GET /'.length)) ? [200, route] : [404]
    }
  }
  const { workload, variables } = await record(context, app, async (browser) => {
    const post = (path: string, fields: Record<string, string>) =>
      browser(path, { method: 'POST', body: new URLSearchParams(fields) })
    await browser('/')
    await post('/enter', { email: 'jane@example.test', pin: '739184', go: 'Log in' })
    await post('/notes', { title: marker, phone: '+1 555', text: 'Typed text' })
    await browser(`/${marker}`)
  })
  assert.deepEqual(variables, { APP_EMAIL: 'jane@example.test', APP_PASSWORD: '739184' })
  assert.deepEqual(workload['login'], { post: '/enter', form: { email: '${APP_EMAIL}', pin: '${APP_PASSWORD}' } })
  assert.deepEqual(workload['write'], { post: '/notes', form: { title: '{key}', text: 'Typed text' } })
})
