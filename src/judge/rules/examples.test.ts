// The examples of each rule are in test/fixtures/rules/.
import { alertExamples } from '#test/fixtures/rules/alerts.ts'
import { crashExamples } from '#test/fixtures/rules/crash.ts'
import { testExamples } from '#test/fixtures/rules/examples.ts'
import { findingExamples } from '#test/fixtures/rules/findings.ts'
import { partialWriteExamples, retryExamples, tableLossExamples } from '#test/fixtures/rules/key-tables.ts'
import { livenessExamples } from '#test/fixtures/rules/liveness.ts'
import { objectiveExamples } from '#test/fixtures/rules/objectives.ts'
import { failingKeyExamples, pathExamples, pathLossExamples } from '#test/fixtures/rules/read-paths.ts'
import { rejectionExamples } from '#test/fixtures/rules/rejections.ts'
import { safetyExamples } from '#test/fixtures/rules/safety.ts'
import { serviceExamples } from '#test/fixtures/rules/services.ts'
import { loginExamples } from '#test/fixtures/rules/sessions.ts'
import { responseExamples } from '#test/fixtures/rules/responses.ts'
import { partExamples } from '#test/fixtures/rules/parts.ts'
import { stateExamples } from '#test/fixtures/rules/state.ts'
import { validityExamples } from '#test/fixtures/rules/validity.ts'
import { coreRules } from './table.ts'

testExamples(coreRules, {
  ...objectiveExamples,
  'app-recovery': [...objectiveExamples['app-recovery']!, ...crashExamples['app-recovery']!],
  rto: [...objectiveExamples['rto']!, ...failingKeyExamples],
  rpo: [...objectiveExamples['rpo']!, ...crashExamples['rpo']!, ...pathLossExamples, ...tableLossExamples],
  'writes-arrive': [
    ...objectiveExamples['writes-arrive']!,
    ...crashExamples['writes-arrive']!,
    ...partialWriteExamples,
    ...retryExamples,
    ...pathExamples,
  ],
  ...safetyExamples,
  ...livenessExamples,
  ...alertExamples,
  ...serviceExamples,
  ...rejectionExamples,
  ...validityExamples,
  ...responseExamples,
  ...stateExamples,
  sessions: [...stateExamples['sessions']!, ...loginExamples],
  ...partExamples,
  ...findingExamples,
})
