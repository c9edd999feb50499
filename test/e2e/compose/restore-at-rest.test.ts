// A team's own dump and restore, whose mistakes no request would notice.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseDocument } from 'yaml'
import { RealApp } from '../../rigs/real-app.ts'

const data = `CREATE TABLE orders AS SELECT generate_series(1, 2000) AS id; CREATE TABLE users AS SELECT 1 AS id;
  CREATE VIEW large_orders AS SELECT id FROM orders WHERE id > 1000`

function runbookWith(dumpOptions: string, afterwards: string): string {
  const restore = `until pg_isready -qh 127.0.0.1; do sleep 0.2; done; psql -qU notes -f /var/tmp/dump.sql ${afterwards}`
  return JSON.stringify({
    title: 'Restore',
    objectives: { rpo: '30s' },
    load: { rate: '10/s' },
    method: [
      { exec: { in: 'db', command: `pg_dump -U notes --clean --if-exists ${dumpOptions} -f /var/tmp/dump.sql` } },
      { fault: { id: 'disk', kind: 'disk-loss', target: 'db', 'wait-out': true } },
      { heal: 'disk' },
      { exec: { in: 'db', restore: true, 'backup-within': '0s', command: restore } },
      { 'wait-for': { event: 'steady' } },
    ],
  })
}

test('an incomplete dump fails at rest and stops the drill, and a complete one passes', async (context) => {
  const app = new RealApp(context, 'attachments')
  const compose = parseDocument(app.read('compose.yaml'))
  compose.setIn(['services', 'db', 'volumes'], ['data:/var/lib/postgresql/data', 'backups:/var/tmp'])
  for (const volume of ['data', 'backups']) compose.setIn(['volumes', volume], {})
  app.write('compose.yaml', String(compose))
  app.write('firedrill.yaml', app.read('topology.yaml'))
  app.set('outside', ['backups'])
  const [createTable, ...inApp] = app.example.setup
  // The request is the first step that needs the app, which waits for the health of the database.
  const request = { put: 'http://app:8080/notes/first' }
  app.set('setup', [createTable, { in: 'db', command: ['psql', '-U', 'notes', '-c', data] }, request, ...inApp])

  app.write(
    'restore.yaml',
    runbookWith('--exclude-table=large_orders', `-c 'DELETE FROM public.orders WHERE id > 1000'`),
  )
  const output = await app.firedrill(1, 'run', 'restore.yaml')
  assert.match(output.replaceAll(/\s+/g, ' '), /orders lacks 1,000 of 2,000 rows.*the view large_orders is missing/)
  const statuses = app.latestJournal().cases!.map(({ name, status }) => `${name} ${status}`)
  assert.deepEqual(statuses, ['at-rest fail', 'under-load skipped'])

  app.write('restore.yaml', runbookWith('', ''))
  await app.firedrill(0, 'run', 'restore.yaml', '--case', 'at-rest')
  assert.match(
    app.latestJournal().state!.rows[0]!.evidence,
    /^2,0\d\d rows in 3 tables, and \d+ definitions, are equal$/,
  )
})
