// Examples of the rules about responses that counted as successes.
import type { ResponseChange } from '#schema/load/responses.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { doesNotApply, type Examples, isUnknown, passes, warns } from './examples.ts'
import { good, withEvidence } from './records.ts'

export function withChange(record: DrillRecord, change: Partial<ResponseChange>): DrillRecord {
  const errorPage = { request: 'write', step: 0, status: 200, kind: 'error-page', text: 'Oops', missing: '' } as const
  return withEvidence(record, { responseChanges: [{ ...errorPage, condition: { contains: 'Saved' }, ...change }] })
}

const stated = withChange(good, { kind: 'accepted-error-page' })

export const responseExamples: Examples = {
  'error-pages': [
    isUnknown('an error page', withChange(good, {}), 'write answered ‹Oops› with status 200, which counted'),
    isUnknown('one without a condition', withChange(good, { condition: undefined }), 'give it a "contains"'),
    passes('one that meets a stated condition', stated, 'no error page counted'),
    doesNotApply('no comparison', good, 'no responses were compared'),
  ],
  'changed-responses': [
    passes('no change', withEvidence(good, { responseChanges: [] }), 'nothing to report'),
    warns('an error page that meets a stated condition', stated, 'give the request ‹contains: "Saved"›'),
    warns(
      'a page without a part',
      withChange(good, { request: 'home', kind: 'degraded', text: '', missing: 'Top sellers' }),
      'home answered with status 200, but without ‹Top sellers›',
    ),
    doesNotApply('no comparison', good, 'no responses were compared'),
  ],
}
