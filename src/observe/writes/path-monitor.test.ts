// The updates beside the load and the sweep after it, against a model of an app with a cache.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { FaultRecord } from '#schema/journal/journal.ts'
import type { Operation } from '#schema/load/operation.ts'
import type { ItemVersion, PathEvidence, ReadResult } from '#schema/load/read-paths.ts'
import { type ItemApp, itemWorld, nsOf, silentProgress, writeAt } from '#test/fixtures/item-world.ts'
import { pause } from '#util/wait.ts'
import { PathMonitor } from './path-monitor.ts'

const seconds = (): number => performance.now() / 1000
const fault = { fromS: 10, toS: 15 }
const isInFault = (atS = seconds()): boolean => atS >= fault.fromS && atS < fault.toS
const loadEndS = 20

/** An app that caches each item when it is read, and deletes the entry when the item is updated. */
class CachingApp implements ItemApp {
  readonly paths = ['read']
  readonly hasUpdate = true
  readonly rows = new Map<string, string>()
  readonly updatedKeys: string[] = []
  readonly #cache = new Map<string, { readonly text: string | undefined; readonly atS: number }>()
  isCacheUp = (): boolean => true
  ttlS = Infinity
  /** The time between a read's query and the moment at which it fills the cache. */
  renderMs = 0

  write({ key, update }: ItemVersion): number {
    this.rows.set(key, update ?? key)
    if (update !== undefined) this.updatedKeys.push(key)
    if (this.isCacheUp()) this.#cache.delete(key)
    return 200
  }

  async read(_path: string, { key, update = key }: ItemVersion): Promise<ReadResult> {
    let entry = this.isCacheUp() ? this.#cache.get(key) : undefined
    if (entry === undefined || seconds() - entry.atS > this.ttlS) {
      entry = { text: this.rows.get(key), atS: seconds() }
      if (this.renderMs > 0) await pause(this.renderMs)
      if (this.isCacheUp()) this.#cache.set(key, entry)
    }
    return entry.text === update ? 'found' : 'absent'
  }

  tables() {
    return { notes: [...this.rows.values()] }
  }
}

interface Drill {
  readonly operations?: readonly Operation[]
  readonly rpo?: number
  /** The fault is never healed, as in the loss of a region, and the load lasts for a minute. */
  readonly isPermanent?: boolean
}

async function drill(context: TestContext, app: ItemApp, options: Drill = {}): Promise<PathEvidence> {
  const { operations = [writeAt(1, 'note')], rpo, isPermanent } = options
  const source = itemWorld(context, app, operations, rpo)
  function faults(): readonly FaultRecord[] {
    const healedNs = isPermanent || isInFault() ? null : nsOf(fault.toS)
    const record = { firstNs: nsOf(fault.fromS), lastNs: nsOf(fault.fromS + 0.1), healedNs, isolatedAreas: [] }
    return seconds() < fault.fromS ? [] : [record as unknown as FaultRecord]
  }
  using monitor = new PathMonitor({ ...source, faults }, silentProgress)
  await source.run(monitor.start())
  await source.runUntil(isPermanent ? 60 : loadEndS)
  await source.run(monitor.stop())
  return (await source.run(monitor.finish(String)))!
}

const listMissing = ({ paths: [path] }: PathEvidence): readonly string[] =>
  Object.keys(path!.byKey).filter((text) => path!.byKey[text]!.count === 0)

test('exactly the updates whose invalidation was lost stay old, because no item is updated twice', async (context) => {
  const app = new CachingApp()
  app.isCacheUp = () => !isInFault()
  const evidence = await drill(context, app)
  const inFault = evidence.updates.filter(({ sentNs }) => isInFault(Number(sentNs) / 1e9)).map(({ text }) => text)
  assert.ok(inFault.length >= 4)
  assert.deepEqual(listMissing(evidence), inFault)
  assert.equal(new Set(app.updatedKeys).size, app.updatedKeys.length)
  assert.partialDeepStrictEqual(evidence, { doubt: null, storedUpdates: inFault })
})

test('the sweep waits for entries that expire after the load', async (context) => {
  const app = new CachingApp()
  app.isCacheUp = () => !isInFault()
  app.ttlS = 35
  const evidence = await drill(context, app)
  assert.ok(Object.values(evidence.paths[0]!.byKey).some(({ foundNs }) => Number(foundNs) > (loadEndS + 10) * 1e9))
  assert.deepEqual(listMissing(evidence), [])
})

test('the sweep notices an old value that returns after the new one was shown', async (context) => {
  const app = new CachingApp()
  const read = app.read.bind(app)
  app.read = async (path, version) => (seconds() >= loadEndS && version.update ? 'absent' : read(path, version))
  const evidence = await drill(context, app)
  assert.equal(listMissing(evidence).length, evidence.updates.length)
})

test('an update that the database has lost is not among the stored ones', async (context) => {
  const app = new CachingApp()
  const write = app.write.bind(app)
  app.write = (version) => (version.update && isInFault() ? 200 : write(version))
  const evidence = await drill(context, app)
  const lost = evidence.updates.map(({ text }) => text).filter((text) => !evidence.storedUpdates!.includes(text))
  assert.ok(lost.length >= 4)
  assert.deepEqual(listMissing(evidence), lost)
  assert.deepEqual(evidence.missingItems, [])
})

for (const hasTables of [true, false])
  test(`the items that a fault has lost are found ${hasTables ? 'in the tables' : 'on the path'}, and not awaited`, async (context) => {
    const app = new CachingApp()
    app.rows.set('note', 'note')
    app.isCacheUp = () => false
    if (!hasTables) app.tables = () => ({ notes: [] })
    const write = app.write.bind(app)
    const lostKeys: string[] = []
    app.write = (version) => {
      if (version.update === undefined && seconds() > 2 && seconds() < fault.fromS) lostKeys.push(version.key)
      return lostKeys.includes(version.key) ? 200 : write(version)
    }
    const { updates, missingItems } = await drill(context, app, { rpo: 10_000 })
    const updatedKeys = updates.map(({ item }) => item!.key).filter((key) => lostKeys.includes(key))
    assert.ok(updatedKeys.length > 0)
    assert.deepEqual(missingItems, updatedKeys)
    assert.ok(seconds() < loadEndS + 5)
  })

test('the lag of a cache without invalidations is measured before the load', async (context) => {
  const app = new CachingApp()
  app.write = ({ key, update = key }) => (app.rows.set(key, update), 200)
  app.ttlS = 5
  const { paths } = await drill(context, app)
  assert.equal(Math.round(paths[0]!.healthyLagMs / 1000), 5)
})

test('the load does not begin if a path never shows an update', async (context) => {
  const app = new CachingApp()
  app.write = ({ key, update = key }) => (app.rows.set(key, update), 200)
  await assert.rejects(drill(context, app), /before any fault, read still showed the old value/)
})

test("firedrill's own read of an item does not race with its update", async (context) => {
  const app = new CachingApp()
  app.renderMs = 1200
  assert.deepEqual(listMissing(await drill(context, app, { isPermanent: true })), [])
})

/** Four old notes keep failing from the fault until `untilS`, which the load notices at 12 s. */
function drillFailingKeys(context: TestContext, untilS: number): Promise<PathEvidence> {
  const old = ['old1', 'old2', 'old3', 'old4']
  const failedRead = { ...writeAt(12, 'old2', 'failed'), kind: 'read', request: 'read', status: 500 } as const
  const operations = [...old.map((key, index) => writeAt(index + 1, key)), writeAt(10.5, 'new1'), failedRead]
  const app: ItemApp = {
    paths: ['read'],
    write: () => 200,
    read: (_path, { key }) => (old.includes(key) && seconds() < untilS ? 'failing' : 'found'),
    tables: () => ({}),
  }
  return drill(context, app, { operations: [...operations, writeAt(12, 'new2')], rpo: 5000 })
}

test('one failing read of the load reveals all keys that keep failing', async (context) => {
  assert.deepEqual(listMissing(await drillFailingKeys(context, Infinity)).toSorted(), ['old1', 'old2', 'old3', 'old4'])
})

test('keys that failed only for a while are not lost', async (context) => {
  const { paths } = await drillFailingKeys(context, 16)
  assert.partialDeepStrictEqual(paths[0]!.byKey['old2'], { count: 1 })
  assert.ok(Object.values(paths[0]!.byKey).every(({ isFailing }) => isFailing === undefined))
})
