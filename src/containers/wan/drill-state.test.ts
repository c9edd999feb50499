import assert from 'node:assert/strict'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import fastify from 'fastify'
import { addStateRoutes } from './drill-state.ts'

test('entries are changed one by one, outlast a restart, and are all deleted by a reset', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-state-'))
  const start = () => {
    const server = fastify()
    addStateRoutes(server, join(folder.path, 'state.json'))
    return server
  }
  const read = async (group: string): Promise<unknown> => (await start().inject({ url: `/state/${group}` })).json()
  const server = start()
  await server.inject({ method: 'POST', url: '/state/fenced', body: { 'app.a': true, 'db.a': true } })
  await server.inject({ method: 'POST', url: '/state/fenced', body: { 'app.a': null, 'worker.a': true } })
  assert.deepEqual([await read('fenced'), await read('regions')], [{ 'db.a': true, 'worker.a': true }, {}])
  await server.inject({ method: 'DELETE', url: '/state' })
  assert.deepEqual(await read('fenced'), {})
})
