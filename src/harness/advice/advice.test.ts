import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fixesOf } from '#harness/report/fixes.ts'
import { renderJunit } from '#harness/report/junit.ts'
import { renderMarkdown } from '#harness/report/markdown.ts'
import { renderTerminalReport } from '#harness/report/screen.ts'
import { renderTerminalSummary } from '#harness/report/summary.ts'
import { clientLibrary } from '#schema/client-library.ts'
import type { Journal } from '#schema/journal.ts'
import { resultOf } from '#schema/rules.ts'
import { application, every, logs } from '#test/rules/services.ts'
import { measure } from '#test/fixtures/measure.ts'
import { type AppModel, modelledFailover, recoversAfter } from '#test/fixtures/modelled-failovers.ts'

const docs = 'https://example.com/pool#timeout'
const acme = clientLibrary.parse({
  name: 'Acme',
  databases: ['postgres'],
  wraps: ['psycopg2'],
  recognize: { packages: ['pypi/acme'] },
  advice: { hung: { set: '`read_timeout=2`', docs, tested: true }, exited: { code: 'Catch the error', docs } },
})
const hangs: AppModel = { connections: { hung: 1, owners: [{ service: 'app', state: 'hung' }] } }

async function drill(model: AppModel, ...packages: string[]): Promise<Journal> {
  const record = await modelledFailover(model)
  const runbook = { ...record.runbook, topology: { ...record.runbook.topology, libraries: { acme } } }
  const clients = [{ service: 'app', store: 'db', attributes: [], packages }]
  return measure({ ...record, runbook, evidence: { ...record.evidence, clients } })
}

const textOf = (journal: Journal): string =>
  fixesOf(journal)
    .map(({ text }) => text)
    .join('\n')

test('every output has the setting and its link', async () => {
  const journal = await drill(hangs, 'pypi/acme')
  const terminal = [renderTerminalSummary(journal, { report: '' }), renderTerminalReport(journal, '')]
  for (const output of [...terminal, renderMarkdown(journal), renderJunit(journal)])
    assert.match(output, /Acme in app: set `read_timeout=2`\.\s+\S*https:\/\/example\.com\/pool#timeout/)
})

test('advice says if the code must change, and if it is untested', async () => {
  const journal = await drill({ case: 'reset', respond: recoversAfter(Infinity), exitsAfterMs: -4000 }, 'pypi/acme')
  assert.match(textOf(journal), /no setting prevents the exit, so change the code\. Catch the error \(untested\)/)
})

test('a lower library supplies the advice that its wrapper omits', async () => {
  const journal = await drill(hangs, 'pypi/sqlalchemy', 'pypi/psycopg2')
  assert.match(textOf(journal), /^psycopg2 in app: .*tcp_user_timeout.*$/)
})

test('a wrapper that is only installed is not stated as the client', async () => {
  const journal = await drill(
    { ...hangs, case: 'reset', respond: recoversAfter(Infinity) },
    'pypi/sqlalchemy',
    'pypi/psycopg2',
  )
  assert.match(textOf(journal), /^SQLAlchemy in app, if used directly: .*\npsycopg2 in app, if used directly: /)
})

test('a connect timeout is not advised to a client that has found the new address', async () => {
  const isAdvised = async (model: AppModel) =>
    /connect timeout/.test(textOf(await drill({ ...model, case: 'new-address' })))
  assert.equal(await isAdvised(hangs), false)
  assert.ok(await isAdvised({ ...hangs, respond: recoversAfter(Infinity) }))
  assert.ok(await isAdvised({ connections: { connecting: 1, owners: [{ service: 'app', state: 'connecting' }] } }))
})

test("Active Record's settings are given for database.yml", async () => {
  assert.match(textOf(await drill(hangs, 'gem/activerecord')), /`tcp_user_timeout: 5000`.* in database\.yml/)
})

test('the client is blamed for an error that it swallows, and that only the database logs', async () => {
  const owners = [{ service: 'web', state: 'active' }] as const
  const record = await modelledFailover({ case: 'read-only', connections: { active: 1, owners } })
  const { evidence } = application({}, { db: logs(...every(0.25, 10)) })
  const journal = measure({ ...record, evidence })
  assert.match(resultOf(journal, 'service-recovery').reason, /^web kept using a read-only connection, and db /)
  assert.match(textOf(journal), /^Discard a connection after a read-only error.* web .*$/)
})

test('an unknown library gets the general remedy, and the same result', async () => {
  const [unknown, known] = [await drill(hangs), await drill(hangs, 'pypi/acme')]
  assert.match(textOf(unknown), /socket timeout.*library of app was not recognized/)
  assert.deepEqual({ ...unknown, advice: null }, { ...known, advice: null })
})

test('an ambiguous library is not stated as a fact', async () => {
  const journal = await drill(hangs, 'pypi/acme', 'golang/github.com/lib/pq')
  assert.equal(textOf(journal).match(/if used directly/g)?.length, 2)
})

test('only the owner of a broken connection gets advice, and a sound app none', async () => {
  const owners = [
    { service: 'worker', state: 'hung' },
    { service: 'app', state: 'idle' },
  ] as const
  const { advice } = await drill({ connections: { hung: 1, idle: 1, owners } }, 'pypi/acme')
  assert.deepEqual(
    advice?.map(({ services, library }) => [services, library]),
    [[['worker'], null]],
  )
  assert.equal((await drill({}, 'pypi/acme')).advice, undefined)
})
