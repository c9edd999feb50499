// A recording must not take one counter for another, and must name what it could not repeat.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { RealApp } from '#test/rigs/real-app.ts'

const visit = `const send = (method, path, json) => fetch(process.env.FIREDRILL_URL + path, { method, body: JSON.stringify(json) })
  await send('POST', '/issues', { title: process.env.FIREDRILL_MARKER })
  await send('REPORT', '/issues/1')
  for (const path of ['/issues/1', '/attachments/1/log.txt']) await send('GET', path)`

test('a number that equals the ID only by chance is no ID, and a gap reaches each drill', async (context) => {
  const app = new RealApp(context, 'node-postgres')
  await app.firedrill(0, 'init')
  app.write('app.cjs', readFileSync(join(checkout, 'test/fixtures/two-counters/app.cjs'), 'utf8'))
  app.write('pool.cjs', app.read('fixed/pool.cjs'))
  app.write('visit.mjs', visit)
  const recorded = await app.firedrill(0, 'record', '--', process.execPath, 'visit.mjs')
  const gap = /The visit changed db:views, but its replay did not/
  assert.match(recorded, gap)
  assert.doesNotMatch(recorded, /repeats your visit/)
  assert.match(app.read('firedrill.yaml'), /issues\/\{id\}/)
  assert.doesNotMatch(app.read('firedrill.yaml'), /attachments\/\{id\}/)
  assert.match(await app.firedrill(3, 'record', '--again', '--yes'), /already has the steps of the saved visit/)
  assert.match((await app.firedrill(0, 'run', '--case', 'reset')).replaceAll(/\s+/g, ' '), gap)
})
