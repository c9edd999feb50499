// Judges the record, writes the drill's files and publishes the verdict.
import { join } from 'node:path'
import { restoreLineFiles, writeLines } from '#evidence/drill-folder.ts'
import { withholdText } from '#evidence/withheld-text.ts'
import { diagnoseWithProducts } from '#explain/products/products.ts'
import { judgeExtensionsOf, registeredFeatures } from '#extensions/registry.ts'
import { journalOfHistories } from '#judge/journal/journal.ts'
import { withExplanations } from '#judge/journal/results.ts'
import { auditOperations } from '#judge/measure/history/collection.ts'
import { buildHistory } from '#judge/measure/history/history.ts'
import { type DataSetRecord, recordOfDataSet, type SharedRecord, splitByDataSet } from '#judge/measure/record.ts'
import { sharedEvidence } from '#judge/measure/workloads/workloads.ts'
import { withClientFacts } from '#observe/services/client-facts.ts'
import { allDataSetRows } from '#report/content/data-set-rows.ts'
import { saveResults } from '#report/write-report.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { firedrill } from '#world/host/checkout.ts'
import type { Job } from '#world/running-world.ts'
import type { Run } from '../drill-scope.ts'
import { checkLinearizability } from '../final-state/linearizability.ts'

/** @throws EnvironmentError if the drill's folder cannot be written; the message lists any unhealed faults */
export async function writeReport(
  run: Run,
  shared: SharedRecord,
  dataSets: readonly DataSetRecord[],
  porcupine: Job | undefined,
): Promise<Journal> {
  const { live, options } = run
  const journal = await options.progress
    .step('Write the report', (note) => writeResults(run, shared, dataSets, porcupine, note))
    .catch(async (error: unknown) => {
      await live.close(null, messageOf(error))
      throw toWriteFailure(run, error)
    })
  await live.close(journal.verdict, journal.interruption, allDataSetRows(journal), journal.exercise?.summary)
  return journal
}

async function writeResults(
  { folder, options: { world } }: Run,
  shared: SharedRecord,
  dataSets: readonly DataSetRecord[],
  porcupine: Job | undefined,
  note: (text: string) => void,
): Promise<Journal> {
  const [first, ...otherDataSets] = await Array.fromAsync(dataSets, async (record, index) => {
    if (porcupine === undefined) return record
    note('checking linearizability')
    const view = recordOfDataSet(shared, record)
    const page = join(folder.path, index === 0 ? 'linearizability.html' : `linearizability-${record.dataSet}.html`)
    const linearizability = await checkLinearizability(porcupine, sharedEvidence(view, auditOperations(view)), page)
    return { ...record, linearizability }
  })
  const observed = withholdText({ ...shared, ...first!, otherDataSets })
  const histories = splitByDataSet(observed).map(buildHistory)
  const judged = journalOfHistories(histories, judgeExtensionsOf(world.topology), diagnoseWithProducts)
  const record = world.topology.withholdsText ? observed : await withClientFacts(world, observed, judged)
  const journal = withExplanations(judged, record, registeredFeatures())
  if (histories.some(({ anomalies }) => anomalies)) {
    const lines = histories.flatMap(({ anomalies, record: { dataSet } }) =>
      (anomalies ?? []).map((anomaly) => ({ ...anomaly, dataSet })),
    )
    await writeLines(join(folder.path, 'anomalies.ndjson'), lines)
  }
  const changed = await folder.close()
  await restoreLineFiles(folder.path, changed, record)
  for (const name of changed)
    note(`${name} was modified during the drill and has been rewritten from the collected data`)
  await saveResults(folder.path, record, journal, world)
  return journal
}

function toWriteFailure(run: Run, error: unknown): EnvironmentError {
  const why = messageOf(error)
  const advice = /ENOSPC|EDQUOT/.test(why) ? '. Free some disk space (see df -h and docker system df)' : ''
  const message = `the drill's folder ${run.folder.path} could not be written: ${why}. ${describeRemainingFaults(run)}${advice}`
  return new EnvironmentError(message, { cause: error })
}

function describeRemainingFaults({ steps, options: { world } }: Run): string {
  const left = steps.faults.filter(({ healedNs }) => healedNs === null)
  if (left.length === 0) return 'All faults were healed and the load was stopped'
  return `Not healed: ${left.map(({ kind, target }) => `${kind} of ${target}`).join(', ')}. First run ${firedrill} fault heal --world ${world.name}`
}
