// Drills the example `attachments` with a generated second region, and asks its servers what they have.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import type { Operation } from '#schema/load/operation.ts'
import { regionA } from '#features/second-region/topology.ts'
import { RealApp } from './real-app.ts'

export class AttachmentsApp extends RealApp {
  constructor(context: TestContext) {
    super(context, 'attachments')
    this.write('firedrill.yaml', this.read('topology.yaml'))
  }

  /** @param settings each as `KEY=VALUE`, under `second-region` */
  drill(exitCode: number, runbook: string, ...settings: string[]): Promise<Journal> {
    return this.#run(exitCode, [runbook], settings)
  }

  /** Like `drill`, for a runbook whose case at rest is not needed. */
  drillUnderLoad(exitCode: number, runbook: string, ...settings: string[]): Promise<Journal> {
    return this.#run(exitCode, [runbook, '--case', 'under-load'], settings)
  }

  async #run(exitCode: number, selection: readonly string[], settings: readonly string[]): Promise<Journal> {
    const options = settings.flatMap((setting) => ['--set', `topology.second-region.${setting}`])
    await this.firedrill(exitCode, 'run', ...selection, '--rate', '10', ...options)
    return this.latestJournal()
  }

  /** Asserts that the reported loss is exactly the writes without a row or a file, and that none follows the first incident. */
  async assertFailedBack({ rpo, lost, incidents }: Journal): Promise<void> {
    const operations = this.read('drills/latest/ops.ndjson')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Operation)
    const acked = operations.filter(({ kind, outcome }) => kind === 'write' && outcome === 'ok')
    const rows = new Set(await this.select('SELECT key FROM notes'))
    assert.deepEqual(await this.select('SELECT pg_is_in_recovery()'), ['f'])
    // The failback has brought the rows and the files of region b to region a.
    const files = new Set(await this.exec({ site: regionA, service: 'app' }, ['ls', '/tmp/attachments']))
    // With one writer, the files that region b stores after the failback stay there.
    const failbackNs = BigInt(incidents.at(-1)!.t0.ns)
    const lacksFile = ({ key, sentNs }: Operation): boolean => BigInt(sentNs!) < failbackNs && !files.has(key)
    const missing = acked.filter((write) => !rows.has(write.key) || lacksFile(write))
    assert.deepEqual(new Set(lost['database']!.map(({ id }) => id)), new Set(missing.map(({ key }) => key)))
    assert.equal(rpo['database']!.lostCount, missing.length)

    const isLater = ({ sentNs }: Operation): boolean => BigInt(sentNs!) > BigInt(incidents[0]!.t0.ns)
    assert.ok(acked.filter(isLater).some(({ region }) => region === 'b'))
    assert.deepEqual(missing.filter(isLater), [])
  }
}
