// Drills the example `attachments` with a generated second region, and asks its servers what they have.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import type { Operation } from '#schema/load/operation.ts'
import { regionA } from '#schema/topology/second-region.ts'
import { RealApp } from './real-app.ts'

export class AttachmentsApp extends RealApp {
  constructor(context: TestContext) {
    super(context, 'attachments')
    this.write('firedrill.yaml', this.read('topology.yaml'))
  }

  /** @param settings each as `KEY=VALUE`, under `second-region` */
  async drill(exitCode: number, runbook: string, ...settings: string[]): Promise<Journal> {
    const options = settings.flatMap((setting) => ['--set', `topology.second-region.${setting}`])
    await this.firedrill(exitCode, 'run', runbook, '--rate', '10', ...options)
    return this.latestJournal()
  }

  /** Asserts that region a lacks exactly the writes that the drill has counted, and none from after the first incident. */
  async assertFailedBack({ rpo, incidents }: Journal): Promise<void> {
    const operations = this.read('drills/latest/ops.ndjson')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Operation)
    const acked = operations.filter(({ kind, outcome }) => kind === 'write' && outcome === 'ok')
    const rows = new Set(await this.select('SELECT key FROM notes'))
    assert.deepEqual(await this.select('SELECT pg_is_in_recovery()'), ['f'])
    assert.equal(acked.filter(({ key }) => !rows.has(key)).length, rpo['database']!.lostCount)

    const files = new Set(await this.exec({ site: regionA, service: 'app' }, ['ls', '/tmp/attachments']))
    const later = acked.filter(({ sentNs }) => BigInt(sentNs!) > BigInt(incidents[0]!.t0.ns))
    // With one writer, the files that region b stores after the failback stay there.
    const failbackNs = BigInt(incidents.at(-1)!.t0.ns)
    const lacksFile = ({ key, sentNs }: Operation): boolean => BigInt(sentNs!) < failbackNs && !files.has(key)
    assert.ok(later.some(({ region }) => region === 'b'))
    assert.deepEqual(
      later.filter((write) => !rows.has(write.key) || lacksFile(write)).map(({ key }) => key),
      [],
    )
  }
}
