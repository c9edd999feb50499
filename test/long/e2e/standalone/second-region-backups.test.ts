// Stores that firedrill cannot replicate reach the second region as a snapshot, or through their team's own backup.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { stringify } from 'yaml'
import { regionA, regionB } from '#features/second-region/topology.ts'
import type { Operation } from '#schema/load/operation.ts'
import { openDiary, writeDiaryBackup } from '../../../rigs/diary.ts'
import { RealApp } from '../../../rigs/real-app.ts'

function openGuestbook(context: TestContext): RealApp {
  const app = new RealApp(context, 'guestbook')
  app.write('firedrill.yaml', app.read('topology.yaml'))
  return app
}

const python = (...lines: readonly string[]): readonly string[] => [
  'python3',
  '-c',
  ['import pickle, pymongo', 'entries = pymongo.MongoClient().guestbook.entries', ...lines].join('\n'),
]
const listKeys = python('for entry in entries.find(): print(entry["key"])')

/** Compares the reported loss with the keys that the store has. */
function assertLoss(app: RealApp, stored: readonly string[]): void {
  const acked = app
    .read('drills/latest/cases/under-load/ops.ndjson')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Operation)
    .flatMap(({ kind, key, outcome }) => (kind === 'write' && outcome === 'ok' ? key : []))
  const missing = new Set(acked).difference(new Set(stored))
  assert.ok(missing.size > 0)
  assert.equal(Object.values(app.latestCases()[0]!.rpo)[0]!.lostCount, missing.size)
}

void test('MongoDB passes after one paste, and loses the writes since its last snapshot', async (context) => {
  const app = openGuestbook(context)
  app.paste(await app.firedrill(1, 'run', 'region-loss'))
  await app.firedrill(0, 'run', 'region-loss')
  assertLoss(app, await app.exec({ site: regionA, service: 'mongo' }, listKeys))
})

void test('a dump of MongoDB is compared by its documents and indexes, or by a stated command', async (context) => {
  const app = openGuestbook(context)
  app.set('second-region', { pattern: 'backup', backups: '/backups' })
  function drill(exitCode: number, ...restore: readonly string[]): Promise<string> {
    const dump = python('pickle.dump(list(entries.find()), open("/backups/dump", "wb"))')
    const failover = [
      { fence: 'a' },
      { start: { services: ['mongo-b'] } },
      { exec: { in: 'mongo-b', command: python('saved = pickle.load(open("/backups/dump", "rb"))', ...restore) } },
      { start: { services: ['app-b'] } },
      { drain: 'a' },
    ]
    app.write('recovery-plan.yaml', stringify({ backup: [{ exec: { in: 'mongo', command: dump } }], failover }))
    return app.firedrill(exitCode, 'run', 'region-loss', '--case', 'at-rest')
  }
  assert.match(await drill(1, 'entries.insert_many(saved)'), /index\s+key_1/)
  await drill(0, 'entries.insert_many(saved)', 'entries.create_index("key", unique=True)')

  app.set('dependencies', { mongo: { port: 27_017, contents: { command: listKeys } } })
  assert.match(await drill(1, 'entries.insert_many([e for e in saved if e["key"] != "welcome"])'), /1\s+of\s+.*lines?/)
  await drill(0, 'entries.insert_many(saved)')
})

void test("under load, a team's backup of SQLite loses the writes since its start", async (context) => {
  const app = openDiary(context)
  await app.firedrill(0, 'run', 'region-loss')
  const query = ['sqlite3', '/data/diary.db', 'SELECT key FROM entries']
  assertLoss(app, await app.exec({ site: regionB, service: 'app-b' }, query))
})

void test('a script on the host reaches the containers of the right region', async (context) => {
  const app = openDiary(context)
  app.set('second-region', { pattern: 'backup' })
  const archive = '"$FIREDRILL_BACKUPS/all.tar"'
  const backup = `docker stop diary_app_1 && for volume in data uploads keys; do docker cp diary_app_1:/$volume - >${archive}.$volume; done && docker start diary_app_1`
  const restore = `for volume in data uploads keys; do docker cp - diary_app_1:/ <${archive}.$volume; done`
  const failover = [{ fence: 'a' }, { exec: { command: restore } }, { start: { services: ['app-b'] } }, { drain: 'a' }]
  app.write('recovery-plan.yaml', stringify({ backup: [{ exec: { command: backup } }], failover }))
  assert.match(await app.firedrill(3, 'run', 'region-loss', '--case', 'at-rest'), /--allow-exec/)
  await app.firedrill(0, 'run', 'region-loss', '--case', 'at-rest', '--allow-exec')
})

void test('a real backup without its rows or its key does not pass, although the app starts on it', async (context) => {
  const app = openDiary(context)
  app.set('second-region', { pattern: 'backup', backups: '/backups', account: {} })
  const plan = app.read('recovery-plan.yaml')
  const drill = (folder: string) => app.firedrill(2, 'run', 'region-loss', '--from-backup', folder, '--case', 'at-rest')
  writeDiaryBackup(join(app.folder, 'empty'), [])
  assert.match(await drill('empty'), /lacks\s+the\s+rows\s+of\s+entries/)

  writeDiaryBackup(join(app.folder, 'full'), ['first'])
  app.write(
    'recovery-plan.yaml',
    plan
      .replace('-xzf /backups/files.tar.gz', '$& $([ -e /backups/own ] || echo uploads)')
      .replace('set -e', '$&; touch /backups/own'),
  )
  const output = await drill('full')
  assert.match(output, /lacks\s+the\s+files\s+of\s+\/keys/)
  assert.match(output, /server\s+error\s+on\s+the\s+real\s+backup/)
})
