import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkAccess, type Access, type AccessRequest } from './access.ts'

const policy = {
  port: 4711,
  token: 'right-token',
  takeTicket: (ticket: string) => ticket === 'right-ticket',
}
const host = '127.0.0.1:4711'
const authorization = 'Bearer right-token'

function request(headers: AccessRequest['headers'], method = 'GET', url = '/api/offers'): Access {
  return checkAccess({ method, url, headers: { host, ...headers } }, policy)
}

function reasonOf(access: Access): string {
  assert.ok(!access.allowed, JSON.stringify(access))
  return access.reason
}

void test('a missing or wrong token is refused for every non-static path', () => {
  for (const url of ['//', '/x', '/client/../api/offers', '/api/live', '/api/offers', '/report.html']) {
    assert.match(reasonOf(request({}, 'GET', url)), /token is missing/)
    assert.match(reasonOf(request({ authorization: 'Bearer wrong' }, 'GET', url)), /token is invalid/)
  }
})

void test('the token is accepted only in the Authorization header, not in a cookie or the URL', () => {
  assert.deepEqual(request({ authorization }), { allowed: true })
  assert.deepEqual(request({ authorization, host: 'localhost:4711' }), { allowed: true })
  for (const name of ['firedrill-4711', 'token'])
    assert.match(reasonOf(request({ cookie: `${name}=right-token` })), /token is missing/)
  assert.match(reasonOf(request({}, 'GET', '/api/offers?token=right-token')), /token is missing/)
})

void test('static files can be read without a token, but only with the right host and origin', () => {
  for (const url of ['/', '/?theme=dark'])
    for (const method of ['GET', 'HEAD']) assert.deepEqual(request({}, method, url), { allowed: true })
  assert.match(reasonOf(request({ origin: `http://${host}` }, 'POST', '/')), /token is missing/)
  assert.match(reasonOf(request({ host: 'evil.example' }, 'GET', '/')), /host .* is not allowed/)
  assert.match(reasonOf(request({ origin: 'http://evil.example' }, 'GET', '/')), /Origin header must be/)
})

void test('a ticket opens the report, and nothing else', () => {
  assert.deepEqual(request({}, 'GET', '/report.html?ticket=right-ticket'), { allowed: true })
  assert.match(reasonOf(request({}, 'GET', '/report.html?ticket=another')), /token is missing/)
  assert.match(reasonOf(request({}, 'GET', '/api/offers?ticket=right-ticket')), /token is missing/)
  assert.match(
    reasonOf(request({ origin: `http://${host}` }, 'POST', '/report.html?ticket=right-ticket')),
    /token is missing/,
  )
})

void test('a mutating request must be same-origin, even with a valid token', () => {
  for (const method of ['POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS']) {
    assert.match(reasonOf(request({ authorization }, method, '/api/steps')), /Origin header must be .* is missing/)
    for (const origin of [
      'null',
      'http://evil.example',
      'http://127.0.0.1:4712',
      'https://127.0.0.1:4711',
      `http://${host}.evil`,
    ])
      assert.match(reasonOf(request({ authorization, origin }, method, '/api/steps')), /Origin header must be/, origin)
    assert.deepEqual(request({ authorization, origin: `http://${host}` }, method, '/api/steps'), { allowed: true })
  }
  const other = { authorization, origin: 'http://localhost:4711' }
  assert.match(reasonOf(request(other, 'POST', '/api/steps')), /Origin header must be/)
})

void test('a cross-origin read is refused', () => {
  assert.match(reasonOf(request({ authorization, origin: 'http://evil.example' })), /Origin header must be/)
})

void test('a foreign Host header is refused even with a valid token (DNS rebinding)', () => {
  for (const foreign of ['evil.example', 'evil.example:4711', '127.0.0.1', '127.0.0.1:80', ''])
    assert.match(
      reasonOf(request({ authorization, host: foreign, origin: `http://${foreign}` })),
      /host .* is not allowed/,
    )
})
