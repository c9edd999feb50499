// The catalog's routes on repositories that Postgres and pgBackRest wrote. Plans are checked by restoring them.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, beforeEach, test } from 'node:test'
import fastify from 'fastify'
import { recoveryPlan } from '#services/shared/reference/recovery.ts'
import { Catalog, type CatalogStore } from '#services/objects/catalog.ts'
import { Rig, type StartedRigContainer } from '#test/rigs/rig.ts'

const folder = mkdtempSync(join(tmpdir(), 'catalog-'))
const rig = await Rig.open('catalog')
let postgres: StartedRigContainer
const read = (name: string): string => readFileSync(join(folder, name), 'utf8').trim()
const marks = (): number[] => read('marks').split('\n').map(Number)

/** Keys that were deleted, and keys that were overwritten with other contents. */
let damage: { deleted?: RegExp; overwritten?: RegExp } = {}
let revision = 0
const store: CatalogStore = {
  get revision() {
    return revision++
  },
  list: () =>
    globSync('orders/**', { cwd: folder })
      .filter((key) => statSync(join(folder, key)).isFile() && damage.deleted?.test(key) !== true)
      .map((key) => {
        const path = join(folder, damage.overwritten?.test(key) === true ? 'garbage' : key)
        return { key, path, versionId: path }
      }),
  write: (key, body) => writeFile(join(folder, key), body),
}
const server = fastify()
const catalog = new Catalog(store, ['orders'])
catalog.addRoutes(server)

const requestPlan = () => server.inject().post('/plan').body({ dataSet: 'orders' }).end()
const plan = async () => recoveryPlan.parse((await requestPlan()).json())

async function shell(script: string): Promise<string> {
  const { exitCode, stdout, stderr } = await postgres.exec(['bash', '-ec', script], 'postgres')
  assert.equal(exitCode, 0, stderr + stdout.slice(-2000))
  return stdout
}

/** @returns the xids of the restored rows */
async function restore(): Promise<number[]> {
  const { backup, files, stopLsn, timeline, point } = await plan()
  const pgbackrest =
    'pgbackrest --stanza=orders --pg1-path=$PGDATA --log-level-file=off --repo1-path=/tmp/out/orders/epoch-'
  const fetches = files.map(
    ({ epoch, name }) => `${pgbackrest}${epoch} archive-get ${name} $PGDATA/pg_wal/${name.replace('.partial', '')}`,
  )
  const output = await shell(`export PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=$(mktemp -d -p /dev/shm)
    ${pgbackrest}${backup.epoch} restore --set=${backup.label} --type=none >&2
    ${fetches.join('\n')}
    touch $PGDATA/recovery.signal
    pg_ctl start -s -l /tmp/log -o "-c restore_command=false -c recovery_target_timeline=${timeline} -c recovery_target_lsn=${stopLsn ?? ''} -c recovery_target_inclusive=off -c recovery_target_action=promote"
    sql() { psql -h /tmp -U agent postgres -Atc "$1"; }
    sql "DO 'BEGIN WHILE pg_is_in_recovery() LOOP PERFORM pg_sleep(0.05); END LOOP; END'" >&2
    sql "SELECT pg_last_wal_replay_lsn() >= '${point.lsn}'; TABLE marks"
    pg_ctl stop -s -m immediate; rm -r $PGDATA`)
  const [hasReachedPoint, ...rows] = output.trim().split('\n')
  assert.equal(hasReachedPoint, 't')
  return rows.map(Number)
}

before(async () => {
  postgres = await rig.container('postgres').withEntrypoint(['sleep']).withCommand(['infinity']).run()
  await shell(readFileSync(new URL('../../fixtures/two-epoch-archive.sh', import.meta.url), 'utf8'))
  execFileSync('tar', ['-xC', folder], { input: Buffer.from(await shell('tar -cC /tmp/out . | base64'), 'base64') })
  writeFileSync(join(folder, 'garbage'), 'garbage')
  const timelineHistory = read('00000002.history')
  const history = ['0/0', timelineHistory.split('\t')[1]].map((startLsn, index) => ({ epoch: index + 1, startLsn }))
  const manifest = { dataSet: 'orders', epoch: 2, history, system: read('system'), timeline: 2, timelineHistory }
  assert.equal((await server.inject().put('/epoch').body(manifest)).statusCode, 200)
})
beforeEach(() => {
  damage = {}
})
after(async () => {
  rmSync(folder, { recursive: true })
  await rig[Symbol.asyncDispose]()
})

void test('Postgres restores the end of the window, which has the time of the last commit', async () => {
  assert.deepEqual(await restore(), marks())
  const [, time] = [...read('waldump').matchAll(/COMMIT (.{23})/g)].at(-1) ?? []
  assert.equal((await catalog.window('orders')).ranges.at(-1)?.to.commitMs, Date.parse(`${time}Z`))
})

void test('without the first segment of the new timeline, the .partial file reaches the fork', async () => {
  damage = { deleted: /00000002\w{16}-/ }
  assert.deepEqual(await restore(), marks().slice(0, -1))
})

void test('a missing segment is reported, and ends the restore', async () => {
  damage = { deleted: /I\/bundle\/1/ }
  const name = (await plan()).files.filter((file) => file.sha1 !== null)[5]?.name ?? assert.fail()
  damage = { ...damage, overwritten: new RegExp(`${name}-`) }
  assert.deepEqual((await catalog.window('orders')).gaps, [{ epoch: 1, files: [name] }])
  const restored = await restore()
  assert.ok(restored.length > 0 && restored.length < marks().length)
  assert.deepEqual(restored, marks().slice(0, restored.length))
})

// A label ends with I for an incremental backup, and with F for a full one.
for (const [pattern, newest] of [
  [/\.(info|manifest)$/, 'I'],
  [/I\/bundle\/1/, 'F'],
  [/I\/backup\.manifest/, 'F'],
  [/F\/pg_data\/backup_label/, 'I'],
  [/F\/bundle\/1/, undefined],
  [/epoch-1.*archive\.info/, undefined],
  [/epoch-1.*backup\.info/, undefined],
] as const)
  void test(`the newest valid backup without ${pattern.source}: ${newest ?? 'none'}`, async () => {
    for (const kind of ['deleted', 'overwritten']) {
      damage = { [kind]: pattern }
      assert.equal((await catalog.window('orders')).newestBackup?.label.at(-1), newest)
    }
  })
