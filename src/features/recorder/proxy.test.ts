import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, request, type RequestOptions } from 'node:http'
import { test } from 'node:test'
import { type App, type AppRequest, createBrowser, marker, startApp } from '#test/fixtures/recorder-apps.ts'
import { explainMissingMarker } from './failures.ts'

async function statusOf(url: string, options: RequestOptions): Promise<number | undefined> {
  const [response] = (await once(request(url, options).end(), 'response')) as [IncomingMessage]
  return response.resume().statusCode
}

test("the app sees its own address, and the browser only the proxy's", async (context) => {
  const received: AppRequest[] = []
  const page = String.raw`"http://localhost:8000/a" "http:\/\/localhost:8000\/b" to=http%3A%2F%2Flocalhost%3A8000%2F "//localhost:8000" http://localhost:80001`
  const { proxy } = await startApp(context, () => (sent) => {
    received.push(sent)
    return [
      302,
      page,
      { location: 'https://shop.example/next', 'set-cookie': 'sid=1; Domain=shop.example; Secure; HttpOnly' },
    ]
  })
  const { url } = proxy
  const { headers, text } = await createBrowser(url)('/', {
    method: 'POST',
    body: new URLSearchParams({ back: `${url}/a` }),
  })
  assert.partialDeepStrictEqual(received[0]!.headers, { host: 'localhost:8000', origin: 'http://localhost:8000' })
  assert.equal(received[0]!.form.get('back'), 'http://localhost:8000/a')
  assert.equal(
    text,
    `"${url}/a" "${url.replaceAll('/', '\\/')}\\/b" to=${encodeURIComponent(url)}%2F "${url}" http://localhost:80001`,
  )
  assert.deepEqual([headers.get('location'), headers.get('set-cookie')], [`${url}/next`, 'sid=1; HttpOnly'])
})

test('it is no forward proxy, and answers no page whose name leads to this machine', async (context) => {
  const { proxy } = await startApp(context, () => () => [200])
  assert.equal(await statusOf(proxy.url, { path: 'http://other.invalid/' }), 421)
  assert.equal(await statusOf(proxy.url, { headers: { host: 'other.invalid' } }), 421)
  assert.deepEqual(proxy.recording.exchanges, [])
})

test('single sign-on and WebSockets are named as unsupported', async (context) => {
  const { proxy, warnings } = await startApp(context, () => () => [
    302,
    '',
    { location: 'https://id.invalid/auth?client_id=shop' },
  ])
  await statusOf(proxy.url, {})
  assert.equal(await statusOf(proxy.url, { headers: { connection: 'upgrade', upgrade: 'websocket' } }), 501)
  assert.match(warnings.join(), /single sign-on, which is not supported.*WebSocket, which is not supported/)
  assert.match(explainMissingMarker(proxy.recording)!, /WebSocket.*single sign-on/s)
})

for (const address of ['//real.invalid/a?b', 'HTTP://user@Real.invalid:80/a?b', String.raw`/\real.invalid/a?b`])
  test(`a redirect to ${address} stays in the world`, async (context) => {
    const { proxy } = await startApp(context, () => () => [
      307,
      '',
      { location: address, refresh: `0;URL='${address}'` },
    ])
    const { headers } = await createBrowser(proxy.url)('/')
    assert.deepEqual([headers.get('location'), headers.get('refresh')], [`${proxy.url}/a?b`, `0; url=${proxy.url}/a?b`])
  })

test('a recording without the marker says what to do', async (context) => {
  const { proxy } = await startApp(context, () => () => [200])
  const browser = createBrowser(proxy.url)
  await browser('/')
  assert.match(
    explainMissingMarker(proxy.recording)!,
    /No request contains the marker k7marker2x9qz4ab. Create an item/,
  )
  await browser('/rpc', { method: 'POST', body: Buffer.from(`\xff${marker}`, 'latin1') })
  assert.match(explainMissingMarker(proxy.recording)!, /POST \/rpc has the marker only in binary data/)
})

test('a request beyond the limit reaches neither the app nor the recording', async (context) => {
  const routes: string[] = []
  const app: App = () => (sent) => {
    routes.push(sent.route)
    return [200, '', { 'content-type': sent.route.endsWith('.css') ? 'text/css' : 'text/html' }]
  }
  const { proxy, warnings } = await startApp(context, app, [], { maxRequests: 2 })
  const browser = createBrowser(proxy.url)
  for (const path of ['/a', '/style.css', '/b']) await browser(path)
  assert.equal(proxy.exceededLimit, undefined)
  assert.equal((await browser('/c', { method: 'POST' })).status, 503)
  assert.deepEqual(routes, ['GET /a', 'GET /style.css', 'GET /b'])
  assert.equal(proxy.recording.exchanges.length, 2)
  assert.equal(proxy.exceededLimit, '2 requests')
  assert.match(warnings.join(), /limit of 2 requests/)
})
