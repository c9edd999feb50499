import '#cli/register.ts'
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { type App, type Browser, marker, password, record } from '#test/fixtures/recorder-apps.ts'

/** Notes with numbers, to which a file can be added. A label with the name `taken` exists in the replay. */
function boardApp({ taken = '' } = {}): App {
  return () => {
    const notes: { id: number; title: unknown; file?: unknown }[] = []
    return ({ route, json }) => {
      const [, method, id, rest] = /^(\w+) \/notes\/(\d+)(.*)/.exec(route) ?? []
      if (route === 'POST /labels') return json['name'] === taken ? [409, 'It exists'] : [201, { id: randomUUID() }]
      if (route.startsWith('PUT /labels/') || route === 'PATCH /settings') return [200, {}]
      if (route === 'POST /notes') return [201, notes[notes.push({ id: notes.length + 1, title: json['title'] }) - 1]!]
      const note = notes[Number(id) - 1]
      if (note === undefined) return [404]
      if (method === 'PUT' && rest === '/file') note.file = json['text']
      if (method === 'DELETE') note.title = null
      return method === 'GET' && rest === '/file' && note.file === undefined ? [404] : [200, note]
    }
  }
}

const sendJson = (browser: Browser) => async (method: string, path: string, json?: object) =>
  JSON.parse((await browser(path, { method, body: json ? JSON.stringify(json) : null })).text) as { id: string }

test('every other change becomes the setup, whatever its method, and also after the marked item', async (context) => {
  const { setup, workload, dropped } = await record(context, boardApp(), async (browser) => {
    const send = sendJson(browser)
    await send('PATCH', '/settings', { theme: 'dark' })
    await send('POST', '/notes', { title: marker })
    await send('POST', '/notes', { title: 'Later' })
    await send('DELETE', '/notes/2')
    await send('GET', '/notes/1')
  })
  // The later note is the first one in a new world.
  assert.partialDeepStrictEqual(setup, [
    { patch: '/settings' },
    { post: '/notes', json: { title: 'Later' }, capture: { note: '/id' } },
    { delete: '/notes/{note}' },
  ])
  assert.deepEqual([workload['read'], dropped], [{ get: '/notes/{id}' }, []])
})

test("the item's later changes are a part of each write", async (context) => {
  const { setup, workload } = await record(context, boardApp(), async (browser) => {
    const send = sendJson(browser)
    await send('POST', '/notes', { title: marker })
    await send('PUT', '/notes/1/file', { text: 'Weights' })
    for (const path of ['/notes/1', '/notes/1/file']) await send('GET', path)
  })
  assert.deepEqual(setup, [])
  assert.partialDeepStrictEqual(workload['write'], [
    { post: '/notes', capture: { note: '/id' } },
    { put: '/notes/{note}/file' },
  ])
  assert.deepEqual(workload['reads'], { 'notes-file': { get: '/notes/{id}/file' } })
})

test('a change that fails in the replay is named with those that need it, and the rest is kept', async (context) => {
  const visit = async (browser: Browser) => {
    const send = sendJson(browser)
    const { id } = await send('POST', '/labels', { name: 'Urgent' })
    await send('PUT', `/labels/${id}`, { color: 'red' })
    await send('PATCH', '/settings', { theme: 'dark' })
    await send('POST', '/notes', { title: marker })
    await send('GET', '/notes/1')
  }
  const { setup, dropped } = await record(context, boardApp(), visit, boardApp({ taken: 'Urgent' }))
  assert.partialDeepStrictEqual([setup.length, setup], [1, [{ patch: '/settings' }]])
  assert.deepEqual(dropped, [
    'POST /labels was left out of "setup", because it failed in the replay (status 409).',
    'PUT /labels/… was left out of "setup", because it needs a value from a request that failed.',
  ])
})

test('an error names the first response that differs from the visit, and shows both', async (context) => {
  const appWith =
    (canConfigure: boolean): App =>
    () => {
      const handle = boardApp()()
      let isConfigured = false
      return (request) => {
        if (request.route === 'POST /configure' && !canConfigure) return [500, 'No defaults']
        isConfigured ||= request.route === 'POST /configure'
        if (request.route === 'POST /configure') return [200, {}]
        return isConfigured ? handle(request) : [422]
      }
    }
  const visit = async (browser: Browser) => {
    const send = sendJson(browser)
    await send('POST', '/configure', {})
    await send('POST', '/notes', { title: marker })
    await send('GET', '/notes/1')
  }
  await assert.rejects(
    record(context, appWith(true), visit, appWith(false)),
    /In your visit, POST \/configure got status 200\. In the replay:.*Status: 500.*No defaults/s,
  )
})

test('a user name that equals an earlier password stays a name', async (context) => {
  const app: App = () => {
    const handle = boardApp()()
    return (request) => {
      if (request.route === 'GET /') return [200, '<input name=username><input name=password type=password>']
      if (request.route !== 'POST /login') return handle(request)
      return [request.form.get('password') === password ? 200 : 401, {}]
    }
  }
  const { workload } = await record(context, app, async (browser) => {
    await browser('/')
    for (const typed of ['admin', password])
      await browser('/login', { method: 'POST', body: new URLSearchParams({ username: 'admin', password: typed }) })
    await sendJson(browser)('POST', '/notes', { title: marker })
    await browser('/notes/1')
  })
  assert.partialDeepStrictEqual(workload['login'], { form: { username: 'admin', password: '${APP_PASSWORD}' } })
})

test('a prefilled value that ends in a backslash is no secret', async (context) => {
  const app: App = () => {
    const handle = boardApp()()
    return (request) => {
      if (request.route === 'GET /')
        return [200, String.raw`<input name="edit" value="+\"><input name=password type=password>`]
      if (request.route !== 'POST /login') return handle(request)
      return [request.form.get('edit') === '+\\' ? 200 : 401, {}]
    }
  }
  const { variables } = await record(context, app, async (browser) => {
    await browser('/')
    await browser('/login', { method: 'POST', body: new URLSearchParams({ edit: '+\\', password }) })
    await sendJson(browser)('POST', '/notes', { title: marker })
    await browser('/notes/1')
  })
  assert.deepEqual(variables, { APP_PASSWORD: password })
})

test('a number that an editor reserves is not fixed, although the setup has created an item with that number', async (context) => {
  const app: App = () => {
    const versions: unknown[][] = []
    return ({ route, json }) => {
      if (route === 'GET /new') return [200, `<input name=note_id value=${versions.push([])}>`]
      if (route === 'POST /drafts') return [200, { count: versions.push([]) }]
      const [method, path = ''] = route.split(' /')
      if (method === 'GET') return versions.flat().includes(path) ? [200, path] : [404]
      return versions[Number(path.split('/')[1]) - 1]?.push(json['title']) ? [200, {}] : [404]
    }
  }
  const { workload } = await record(context, app, async (browser) => {
    await browser('/new')
    await sendJson(browser)('PUT', '/notes/1', { title: marker })
    await sendJson(browser)('POST', '/drafts', {})
    await browser(`/${marker}`)
  })
  assert.partialDeepStrictEqual(workload['write'], [{ get: '/new' }, { put: '/notes/{note}' }])
})
