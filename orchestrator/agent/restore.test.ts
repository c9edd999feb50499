import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdir, mkdtempDisposable, readdir, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { RecoveryPlan } from '#services/shared/reference/recovery.ts'
import { segmentBytes, segmentName } from '#services/shared/reference/wal.ts'
import { a } from '#test/fixtures/layouts.ts'
import { executePlan, type RestoreStore } from './restore.ts'
import { restoreFromBestSource } from './restore-sources.ts'

const name = segmentName(3, 0)
/** Has records at offsets 40 and 72. */
const segment = Buffer.alloc(segmentBytes).fill(32, 40, 41).fill(32, 72, 73)
const files = [{ epoch: 2, name: `${name}.partial`, sha1: createHash('sha1').update(segment).digest('hex') }]

/** @param backups the LSN that each label reaches, newest first; the one named `bad` fails to restore */
function createStore(host: string, backups: Record<string, string>, wal: Buffer | null = segment): RestoreStore {
  return {
    host,
    region: a,
    async plan(exclude) {
      await setImmediate()
      const [label, lsn] =
        Object.entries(backups).find(([candidate]) => !exclude.includes(candidate)) ?? assert.fail('no backup')
      return {
        backup: { label, bytes: 0 },
        files,
        timeline: 3,
        stopLsn: '0/30',
        point: { epoch: 2, lsn },
      } as RecoveryPlan
    },
    async run(_epoch, argv) {
      assert.ok(!argv.includes('--set=bad'), 'corrupt')
      if (argv[0] === 'archive-get') await writeFile(String(argv[2]), wal ?? assert.fail('not found'))
      else await mkdir(`${argv.at(-1)?.split('=')[1]}/pg_wal/archive_status`, { recursive: true })
      return ''
    },
  }
}

async function restore(...stores: RestoreStore[]): Promise<{ source: string; names: string[]; wal: Buffer }> {
  await using folder = await mkdtempDisposable(`${tmpdir()}/restore-`)
  const into = `${folder.path}/data`
  const { signal } = new AbortController()
  const { store, plan } = await restoreFromBestSource({
    stores,
    validate: ({ backup }) => (backup.label === 'foreign' ? 'foreign' : null),
    execute: (attempt) => executePlan(attempt, into, signal),
    onFailure: () => {},
    signal,
  })
  const [names, wal] = [await readdir(`${into}/pg_wal`), await readFile(`${into}/pg_wal/${name}`)]
  return { source: `${store.host} ${plan.backup.label}`, names, wal }
}

const local = createStore('local', { full: '0/20' })
const remote = createStore('remote', { full: '0/20' })

void test('the restored WAL ends where the plan does, and a skipped timeline gets a history file', async () => {
  const { names, wal } = await restore(local)
  assert.deepEqual([wal.length, wal[40], wal[72]], [segmentBytes, 32, 0])
  assert.deepEqual(names, ['00000002.history', name, 'archive_status'])
})

void test('the local store is used without waiting for others, unless a valid plan reaches further', async () => {
  const silent = { ...remote, plan: () => new Promise<never>(() => {}) }
  assert.equal((await restore(local, remote, silent, createStore('x', { foreign: '0/30' }))).source, 'local full')
  assert.equal((await restore(local, createStore('remote', { full: '0/30' }))).source, 'remote full')
  assert.equal((await restore(local, createStore('remote', { bad: '0/30' }))).source, 'local full')
  assert.equal((await restore(createStore('local', {}), remote)).source, 'remote full')
})

void test('an older backup replaces a corrupt one only if it reaches the same point', async () => {
  assert.equal((await restore(createStore('local', { bad: '0/20', old: '0/20' }), remote)).source, 'local old')
  await assert.rejects(restore(createStore('local', { bad: '0/20', old: '0/10' })), /bad: corrupt/)
})

void test('a missing or corrupt WAL file never shortens the restore', async () => {
  for (const wal of [null, Buffer.alloc(segmentBytes)]) {
    const damaged = createStore('local', { full: '0/20' }, wal)
    assert.equal((await restore(damaged, remote)).source, 'remote full')
    await assert.rejects(restore(damaged, createStore('remote', { full: '0/10' })), /cannot fetch WAL file 00000003/)
  }
})
