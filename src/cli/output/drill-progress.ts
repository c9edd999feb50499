// Shows the progress of a drill on standard error.
import type { Progress } from '#plugins/progress.ts'
import { renderResultLine } from '#report/terminal/summary.ts'
import { describeMapCases } from '#plan/map/map-runbook.ts'
import { describeStoreCases } from '#plan/runbook/store-cases.ts'
import { enterScope, printNotice, printProgress, showStep } from '#world/host/progress.ts'
import { screenOf } from '#world/host/terminal.ts'
import { describeStep } from './live-line.ts'

let caseScope: Disposable | undefined

export const drillProgress: Progress = {
  step: (title, work, readStatus) =>
    showStep(title, work, { describe: readStatus && ((name, note) => describeStep(name, note, readStatus())) }),
  announce: printNotice,
  casesPlanned(cases) {
    const estimate = describeMapCases(cases) ?? describeStoreCases(cases)
    if (estimate !== null) printNotice(estimate)
  },
  caseBegan(name, position, count) {
    caseScope?.[Symbol.dispose]()
    caseScope = enterScope(`case ${position}/${count} ${name}`)
  },
  caseEnded(result) {
    caseScope?.[Symbol.dispose]()
    printProgress(renderResultLine(result, screenOf(process.stderr)))
  },
}
