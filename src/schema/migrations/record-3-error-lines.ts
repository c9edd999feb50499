// The record of a compose stack had only the errors of each log, and lacked other evidence that rules now need.
import type { Migration } from './migration.ts'
import { addGap, type FormerRecord, stepsIn } from './records.ts'

interface Observation {
  services: { name: string; errors?: unknown; log?: unknown; isAppOrProxy?: boolean | undefined }[]
}

interface ComposeRecord extends FormerRecord {
  faults: { background: boolean }[]
  evidence: FormerRecord['evidence'] & { services?: Observation; freshWorld?: Observation; responseChanges?: object[] }
}

const otherLines = 'the log lines that are not errors'

/** The load clients used to compare the responses, and kept only their findings. */
function migrateResponses(record: ComposeRecord): void {
  const { evidence, runbook, faults } = record
  const subject = 'samples of the responses'
  if (evidence.responseChanges !== undefined) {
    Object.assign(evidence, { responseFindings: evidence.responseChanges, responseChanges: [] })
    addGap(record, 'partial', subject, ['error-pages'])
  } else if (runbook.topology['requests'] !== undefined && faults.some(({ background }) => !background))
    addGap(record, 'total', subject, ['error-pages'])
}

export const recordErrorLines: Migration<ComposeRecord> = {
  from: 3,
  recognizes: ({ evidence: { services, responseChanges = [] } }) =>
    (services?.services ?? []).some((service) => 'errors' in service) ||
    responseChanges.some((change) => 'kind' in change),
  migrate(record) {
    const { services, freshWorld, standby } = record.evidence
    const instances = record.runbook.topology['instances'] as { service: string; isAppOrProxy?: boolean }[]
    for (const service of [services, freshWorld].flatMap((observation) => observation?.services ?? [])) {
      service.log = service.errors
      delete service.errors
      service.isAppOrProxy = instances.find((instance) => instance.service === service.name)?.isAppOrProxy
    }
    addGap(record, 'partial', otherLines, ['service-recovery'])
    // Postgres logs a rejected statement as an error. After a restore, any line of a client can show one too.
    if (stepsIn(record.runbook.method).some(({ exec }) => exec?.restore))
      addGap(record, 'partial', otherLines, ['statements-accepted'])
    addGap(record, 'partial', 'lookups on the read paths, or retries of failed writes', ['writes-arrive'])
    addGap(record, 'partial', "the standby's start, or its calls to other hosts", ['standby-starts', 'standby-idle'])
    migrateResponses(record)
    if (standby !== undefined) record.evidence['custom'] = { ...(record.evidence['custom'] as object), standby }
  },
}
