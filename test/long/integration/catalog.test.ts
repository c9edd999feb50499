// The catalog's routes on repositories that Postgres and pgBackRest wrote. Plans are checked by restoring them.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, beforeEach, test } from 'node:test'
import fastify from 'fastify'
import { backupsReply } from '#services/shared/reference/backups.ts'
import { recoveryPlan, type RecoveryTarget, recoveryWindow } from '#services/shared/reference/recovery.ts'
import { Catalog, type CatalogStore } from '#services/objects/catalog.ts'
import { offsetOf } from '#services/objects/core/lineage.ts'
import { skipBackOverHeader } from '#services/objects/core/wal-segment.ts'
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
  intact: () =>
    globSync('orders/**', { cwd: folder })
      .filter((key) => statSync(join(folder, key)).isFile() && damage.deleted?.test(key) !== true)
      .map((key) => {
        const path = join(folder, damage.overwritten?.test(key) === true ? 'garbage' : key)
        return { key, path, versionId: path, bytes: 0 }
      }),
  damaged: () => [],
  check: () => Promise.resolve(),
  scrub: () => Promise.resolve(),
  write: (key, body) => writeFile(join(folder, key), body),
}
const server = fastify()
new Catalog(store, ['orders']).addRoutes(server)

const requestPlan = (target: RecoveryTarget) => server.inject().post('/plan').body({ dataSet: 'orders', target }).end()
const plan = async (target: RecoveryTarget) => recoveryPlan.parse((await requestPlan(target)).json())
const verify = async () => backupsReply.parse((await server.inject().post('/verify?dataSet=orders')).json())
const ranges = async () => recoveryWindow.parse((await server.inject('/window?dataSet=orders')).json()).ranges

async function shell(script: string): Promise<string> {
  const { exitCode, stdout, stderr } = await postgres.exec(['bash', '-ec', script], 'postgres')
  assert.equal(exitCode, 0, stderr + stdout.slice(-2000))
  return stdout
}

/** @returns the xids of the restored rows */
async function restore(target: RecoveryTarget): Promise<number[]> {
  const { backup, files, stopLsn, timeline, point } = await plan(target)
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

void test('xids and times resolve to the records that pg_waldump shows', async () => {
  const records = [...read('waldump').matchAll(/tx: +(\d+), lsn: (\S+),.*(COMMIT|ABORT) (.{19})\.(\d{6})/g)].filter(
    ([, xid]) => Number(xid) >= Math.min(...marks()),
  )
  assert.equal(records.length, marks().length + 1)
  for (const [, xid, lsn = '', kind, second, fraction] of records) {
    const byXid = { kind: 'xid', xid: Number(xid) } as const
    const byTime = { kind: 'time', us: Date.parse(`${second}Z`) * 1000 + Number(fraction) } as const
    if (kind === 'ABORT') assert.match((await requestPlan(byXid)).body, /aborted/)
    else
      for (const target of [byXid, byTime])
        assert.equal(offsetOf((await plan(target)).point.lsn), skipBackOverHeader(offsetOf(lsn)))
  }
})

void test('Postgres restores both ends of the window and the points around the fork', async () => {
  const [range] = await ranges()
  assert.deepEqual(await restore({ kind: 'lsn', lsn: range?.from.lsn ?? '' }), [])
  assert.deepEqual(await restore({ kind: 'time', us: (range?.to.commitMs ?? 0) * 1000 }), marks())
  for (const index of [0, 1, -2, -1])
    assert.deepEqual(await restore({ kind: 'xid', xid: marks().at(index) ?? 0 }), marks().slice(0, index))
})

void test('without the first segment of the new timeline, the .partial file reaches the fork', async () => {
  damage = { deleted: /00000002\w{16}-/ }
  assert.deepEqual(await restore({ kind: 'latest' }), marks().slice(0, -1))
})

void test('a missing segment is reported, and ends the range before the commit that continues in it', async () => {
  const { files } = await plan({ kind: 'xid', xid: marks()[4] ?? 0 })
  const name = files
    .at(-1)
    ?.name.replace(/.{8}$/, (digits) => (Number.parseInt(digits, 16) + 1).toString(16).toUpperCase().padStart(8, '0'))
  for (const kind of ['deleted', 'overwritten']) {
    damage = { [kind]: new RegExp(`${name}-`) }
    assert.match((await verify()).errors.join(), new RegExp(`${name}; the last restorable time before this gap is 2`))
  }
  assert.equal((await requestPlan({ kind: 'xid', xid: marks()[4] ?? 0 })).statusCode, 409)
  assert.deepEqual(await restore({ kind: 'lsn', lsn: (await ranges())[0]?.to.lsn ?? '' }), marks().slice(0, 4))
})

for (const [pattern, valid] of [
  [/\.(info|manifest)$/, ['incr', 'full']],
  [/I\/bundle\/1/, ['full']],
  [/I\/backup\.manifest/, ['full']],
  [/F\/pg_data\/backup_label/, ['incr']],
  [/F\/bundle\/1/, []],
  [/epoch-1.*archive\.info/, []],
  [/epoch-1.*backup\.info/, []],
] as const)
  void test(`valid backups without ${pattern.source}: ${valid.join(', ') || 'none'}`, async () => {
    for (const kind of ['deleted', 'overwritten']) {
      damage = { [kind]: pattern }
      const { backups, errors } = await verify()
      assert.deepEqual(
        backups.filter(({ error }) => error === null).map(({ type }) => type),
        valid,
      )
      assert.equal(errors.length > 0, pattern.source.startsWith('epoch-1'), errors.join())
    }
  })
