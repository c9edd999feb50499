// Examples of the rules about responses that counted as successes.
import type { DrillRecord } from '#judge/measure/record.ts'
import { factsOf } from '../fixtures/pages.ts'
import { doesNotApply, type Examples, isUnknown, passes, warns } from './examples.ts'
import { good, withEvidence, withTopology } from './records.ts'

interface Change {
  readonly request?: string
  readonly hasCondition?: boolean
  readonly body?: string
  readonly isLast?: boolean
  readonly lacked?: readonly string[]
}

/** By default, a write got an error page. */
export function withChange(record: DrillRecord, change: Change): DrillRecord {
  const { request = 'write', hasCondition = false, body = 'Oops', isLast = false, lacked = ['Saved'] } = change
  const healthy = [factsOf('<h1>Saved</h1><p>Our range</p><p>Top sellers</p>')]
  const variants = [{ page: factsOf(body), isLast, lacked, added: [] }]
  return withEvidence(record, { responseChanges: [{ request, step: 0, hasCondition, healthy, variants }] })
}

export const withoutPart = { body: '<h1>Saved</h1><p>Our range</p>', lacked: ['Top sellers'] }
const stated = withChange(good, { hasCondition: true })
const lasting = withChange(good, { ...withoutPart, request: 'home', isLast: true })
const accept = { parts: [], errors: [], dependencies: [], tables: [], pages: ['^home$'] }

export const responseExamples: Examples = {
  'error-pages': [
    isUnknown('an error page', withChange(good, {}), 'write answered ‹Oops› with status 200, which counted'),
    isUnknown('one without a condition', withChange(good, { lacked: [] }), 'give the request a "contains"'),
    isUnknown('a part that never returns', lasting, 'list ^home$ under `accept.pages`'),
    passes('an accepted change', withTopology(lasting, { accept }), 'no error page counted'),
    passes('one that meets a stated condition', stated, 'no error page counted'),
    doesNotApply('no comparison', good, 'no responses were compared'),
  ],
  'changed-responses': [
    passes('no change', withEvidence(good, { responseChanges: [] }), 'nothing to report'),
    warns('an error page that meets a stated condition', stated, 'give the request ‹contains: "Saved"›'),
    warns(
      'a page without a part',
      withChange(good, { ...withoutPart, request: 'home' }),
      'home answered with status 200, but without ‹Top sellers›',
    ),
    doesNotApply('no comparison', good, 'no responses were compared'),
  ],
}
