// An app whose pages all survive the loss of its region, although its volumes do not.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resultOf } from '#schema/journal/rules.ts'
import { regionB } from '#features/second-region/topology.ts'
import { RealApp } from '../../rigs/real-app.ts'

/** The database has a volume with a key, and shares its socket. Its data folder is a part of another volume. */
const override = `services:
  db:
    volumes: ['db-keys:/var/tmp', 'socket:/run/postgresql', 'db-home:/var/lib/postgresql']
volumes: { db-keys: {}, socket: {}, db-home: {} }
`
const furtherSetup = [
  { in: 'db', command: 'echo an-encryption-key >/var/tmp/root.key' },
  { in: 'db', command: 'psql -U notes -c "CREATE DATABASE other"' },
  { in: 'db', command: 'psql -U notes -d other -c "CREATE UNLOGGED TABLE sessions AS SELECT 1 AS id"' },
  // The app then writes its access log outside the volumes.
  { in: 'app', command: 'mkdir /srv/logs && ln -sf /srv/logs/access /var/log/app/access && touch /var/log/app/old' },
]

void test('volumes that stay behind fail the drill, and the printed block settles them', async (context) => {
  const app = new RealApp(context, 'documents')
  app.write('override.yaml', override)
  app.write('firedrill.yaml', app.read('topology.yaml'))
  app.set('compose', ['compose.yaml', 'override.yaml'])
  app.set('setup', [...app.example.setup, ...furtherSetup])
  const topology = app.read('firedrill.yaml')
  const statesOf = () => Object.fromEntries(app.latestJournal().state!.rows.map((row) => [row.location, row.state]))
  const others = { db: 'verified', 'app:/srv/app.cjs': 'verified' }

  app.write('firedrill.yaml', `${topology}accept: { parts: [app:/data/indx] }`)
  assert.match(await app.firedrill(3, 'run', 'region-loss', '--rate', '10'), /app has no \/data\/indx/)

  app.write('firedrill.yaml', topology)
  const output = await app.firedrill(1, 'run', 'region-loss', '--rate', '10')
  assert.equal(resultOf(app.latestJournal(), 'pages-survive').status, 'pass')
  assert.deepEqual(statesOf(), {
    ...others,
    'app:/data': 'lost',
    'app:/keys': 'lost',
    'app:/var/log/app': 'lost',
    'app:/exports': 'unverified',
    'app:/srv/logs': 'lost',
    'db:/var/tmp': 'lost',
    'db:other.sessions': 'lost',
  })

  assert.match(output, /make it a logged table/)

  app.paste(output)
  await app.firedrill(0, 'run', 'region-loss', '--case', 'at-rest')
  assert.deepEqual(statesOf(), {
    ...others,
    'app:/data': 'verified',
    'app:/keys': 'verified',
    'db:/var/tmp': 'verified',
    'db:other.sessions': 'accepted',
    'app:/exports': 'accepted',
    'app:/srv/logs': 'accepted',
    'app:/var/log/app': 'accepted',
  })
  assert.deepEqual(await app.exec({ site: regionB, service: 'db-b' }, ['cat', '/var/tmp/root.key']), [
    'an-encryption-key',
  ])
})
