import '#cli/register.ts'
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { readSourceFile } from '#plan/files/source-file.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { httpDriverOf, httpWorkloadSchema } from './http-workload.ts'

const ca = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----'
const write = { post: 'http://app/{key}' }
const read = { get: 'http://app/{key}' }

async function translate(context: TestContext, stated: Record<string, unknown>) {
  const folder = writeProject(context, {
    'topology.yaml': JSON.stringify({ workload: stated }),
    'ca.pem': `key\n${ca}`,
  })
  return httpDriverOf({
    file: await readSourceFile(join(folder, 'topology.yaml')),
    workload: httpWorkloadSchema(stated).parse(stated),
    requireHost: (host) => assert.equal(host, 'app', `foreign host ${host}`),
  })
}

test('passes on the shared headers and only the certificates of the CA file', async (context) => {
  const headers = { Authorization: 'Bearer {token}' }
  const driver = await translate(context, {
    ca: 'ca.pem',
    login: { post: 'https://user:pass@app/login', capture: { token: '/token' } },
    headers,
    write: [{ ...write, id: { header: 'Location' } }, { put: 'https://app:8443{id}/pay' }],
    read,
  })
  assert.partialDeepStrictEqual(driver, {
    tls: { ca, rejectUnauthorized: true },
    write: [
      { method: 'POST', headers },
      { method: 'PUT', headers },
    ],
  })
})

for (const [change, message] of [
  [{ login: { post: 'http://auth.example?@app/' } }, /foreign host auth\.example/],
  [{ headers: { Authorization: '{token}' } }, /\{token\} is not defined/],
  [{ write: [write, { post: 'http://app/{id}' }] }, /write\[1\].*\{id\} is not defined/],
  [{ write: { ...write, capture: { key: '/key' } } }, /other than key/],
  [{ write: { ...write, ok: [303] } }, /redirect: PATH/],
  [{ write: { ...write, json: {}, form: {} } }, /at most one/],
  [{ read: [{ ...read, value: '/n' }, read] }, /only the last response/],
  [{ effect: { within: '5s', read: { get: 'http://mail.example/{key}' } } }, /foreign host mail\.example/],
  [{ effect: { within: '5s', backlog: { get: 'http://mq.example', value: '/n' } } }, /foreign host mq\.example/],
  [{ effect: { within: '5s', read: { get: 'http://app/{id}' } } }, /a later request uses \{id\}/],
  [{ effect: { within: '5s', query: 'SELECT 1' } }, /both url and query/],
  [{ requests: { home: { get: 'http://shop.example/' } } }, /foreign host shop\.example/],
  [{ requests: { effect: read } }, /requests\.effect.*other than write/],
  [{ requests: [read] }, /requests by name/],
  [{ requests: {} }, /at least one request/],
  [{ requests: { home: [{ ...read, 'max-latency': '1s' }, read] } }, /the last request/],
  [{ reads: { list: { get: 'http://app/notes' } } }, /reads\.list.*the same for all items/],
  [{ reads: { search: { get: 'http://search.example/{key}' } } }, /foreign host search\.example/],
  [{ update: { put: 'http://app/{key}' } }, /stores \{update\} in the item/],
  [{ update: { post: 'http://app/', body: '{update}' } }, /stores \{update\} in the item/],
  [{ read: [{ ...read, within: '5s' }, read] }, /the last request/],
  [{ login: { put: 'http://app/', body: { file: 'ca.pem', unique: true } } }, /this request has no key/],
  [{ write: { ...write, multipart: { log: { filename: 'a', text: 'b', unique: true } } } }, /Put \{key\} in a text/],
  [{ ca: 'absent.pem' }, /not a readable PEM/],
] as const)
  test(`refuses ${JSON.stringify(change)}`, async (context) => {
    await assert.rejects(translate(context, { write, read, ...change }), message)
  })
