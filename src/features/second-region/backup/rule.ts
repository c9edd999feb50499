// The rule that the backup works, and that a real one can be restored. Pure.
import type { ComposeTopology } from '#compose/topology.ts'
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import { fail, type Outcome, pass, type Rule, unknown } from '#judge/rules/rule.ts'
import { formatBytes, formatList } from '#schema/values.ts'
import { regionEvidenceOf } from '../evidence.ts'
import type { BackupResult, TimedStep } from '../results.ts'
import { backupsVariable } from './host-scripts.ts'

type Input = AnalysisInput<ComposeTopology>

const findFailed = (steps: readonly TimedStep[] = []): TimedStep | undefined => steps.find(({ failed }) => failed)

function judgeEmptyBackup({ record, topology }: Input, { steps }: BackupResult): Outcome {
  const { backups } = topology.secondRegion!
  const hasHostStep = record.runbook.backup!.some(({ exec }) => exec?.in === undefined)
  const places = [...(backups === undefined ? [] : [backups]), ...(hasHostStep ? [`$${backupsVariable}`] : [])]
  const subject = steps.length === 0 ? 'the backup service' : 'the backup'
  const finding =
    places.length === 0
      ? `${subject} wrote nothing to a place that survives the loss. If its folder is on another machine in production, state that path as \`second-region.backups\``
      : `${subject} wrote nothing to ${formatList(places, 'disjunction')}, and only that place survives the loss`
  // This machine survives too, although the production one that runs the script would not.
  return hasHostStep ? unknown(`${finding}. A backup in any other place is not verified`) : fail(finding)
}

export const backupWorks: Rule<Input> = {
  id: 'backup-works',
  kind: 'safety',
  summary:
    'Every step of the backup succeeds, and it writes to a place that survives the loss. With `--from-backup`, the plan restores that backup, and the app starts on it.',
  remedy: 'Correct the step in `recovery-plan.yaml`, or the script that it runs.',
  appliesAtRest: true,
  excusedBy: [],
  isIndependentOfLoad: true,
  presentation: { isRootCause: true },
  notApplicable({ record }) {
    const { backup, realBackup } = regionEvidenceOf(record.evidence)
    return (backup ?? realBackup) === undefined ? 'no backup was taken' : null
  },
  judge(input) {
    const { backup, realBackup } = regionEvidenceOf(input.record.evidence)
    const ofRestore = findFailed(realBackup?.steps)
    if (ofRestore)
      return fail(`the real backup could not be restored, because "${ofRestore.title}" failed: ${ofRestore.failed}`)
    if (backup === undefined) return pass('the real backup was restored')
    const failed = findFailed(backup.steps)
    if (failed) return fail(`the backup's step "${failed.title}" failed: ${failed.failed}`)
    if (backup.bytes === 0) return judgeEmptyBackup(input, backup)
    return pass(
      backup.bytes === undefined ? 'the databases were dumped' : `the backup wrote ${formatBytes(backup.bytes)}`,
    )
  },
}
