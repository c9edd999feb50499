// Finds the responses that counted as successes after a fault, although they lack the text of the healthy ones.
import { isNamedRequest } from '#schema/load/http-template.ts'
import type { LearnedCondition, ResponseChange, ResponseSamples, ResponseVariant } from '#schema/load/responses.ts'
import type { AcceptSettings } from '#schema/topology/accept.ts'
import { isError, mostTelling } from '#util/page-text.ts'
import type { DrillRecord } from '../record.ts'
import { comparePage, quotationOf, templatesOf } from './compare.ts'

interface ChangedVariant extends ResponseVariant {
  readonly gone: readonly string[]
  readonly newBlocks: readonly string[]
  readonly hasLostContent: boolean
}

const worstFirst = ['error-page', 'accepted-error-page', 'degraded']
/** Words that confirm a write, and words that deny that a key exists. Both can only turn an unknown into a failure. */
const confirmation =
  /success|\b(saved|thanks?|accepted|queued|received)\b|\b(been|was) (created|added|stored|sent|placed|posted|published)/i
const negation = /\b(not|no|never|unsuccessful\w*)\b|n't/i
const absence = /not (be )?f(ou|i)nd|n't (be )?f(ou|i)nd|no such|(not|n't) exist|no longer/i

const confirms = (text: string): boolean => confirmation.test(text) && !isError(text) && !negation.test(text)

const isPartOf = (phrase: string, blocks: readonly string[]): boolean => blocks.some((block) => block.includes(phrase))

/**
 * Whether the responses may be failures, which makes the drill unknown. Otherwise a write counts as acknowledged and a
 * read as answered, so that a missing key fails the drill.
 */
function mayBeErrorPage(request: string, variant: ChangedVariant): boolean {
  const { page, gone, newBlocks, hasLostContent, isLast, isStored } = variant
  if (gone.length === 0) return false
  if (isNamedRequest(request)) return hasLostContent || isLast
  if (request === 'read') return isStored === true && newBlocks.some((text) => isError(text) && !absence.test(text))
  return page.status === 200 && isStored !== true && !templatesOf(page).some(confirms)
}

/**
 * Derives a condition that rejects the bad responses and no others. It prefers to require healthy text, which also
 * rejects errors that were not observed.
 */
function deriveCondition(
  request: string,
  bad: readonly ChangedVariant[],
  good: readonly ResponseVariant[],
): LearnedCondition | undefined {
  const shared = bad[0]!.lacked.filter(
    (phrase) =>
      bad.every(({ lacked, gone }) => lacked.includes(phrase) && isPartOf(phrase, gone)) &&
      !good.some(({ lacked }) => lacked.includes(phrase)),
  )
  const contains = shared.find(confirms) ?? shared[0]
  // The valid response for an absent key may lack the text too.
  if (contains !== undefined && request !== 'read') return { contains }
  const lacks = bad.map(({ added, newBlocks }) =>
    mostTelling(added.filter((text) => isPartOf(text, newBlocks) && !good.some((other) => other.added.includes(text)))),
  )
  return lacks.includes('') ? undefined : { lacks: [...new Set(lacks)] }
}

function findChange(samples: ResponseSamples, accepted: readonly string[]): ResponseChange[] {
  const { request, step, hasCondition, healthy } = samples
  const variants = samples.variants.map((variant): ChangedVariant => {
    const { symptom, added } = comparePage(healthy, variant.page)
    return { ...variant, gone: symptom?.gone ?? [], newBlocks: added, hasLostContent: symptom?.isCertain === true }
  })
  const isAccepted = accepted.some((pattern) => new RegExp(pattern).test(request))
  const errorPages = variants.filter((variant) => !isAccepted && mayBeErrorPage(request, variant))
  // A read is never degraded, because another page may only mean that the key is absent.
  const degraded = variants.filter(
    ({ gone, newBlocks }) => request !== 'read' && (gone.length > 0 || newBlocks.some(isError)),
  )
  const bad = errorPages.length > 0 ? errorPages : degraded
  const example = bad.find(({ hasLostContent }) => hasLostContent) ?? bad[0]
  if (example === undefined) return []

  const good = variants.filter((variant) => !bad.includes(variant))
  const ofErrorPage = hasCondition ? 'accepted-error-page' : 'error-page'
  const kind = errorPages.length > 0 ? ofErrorPage : 'degraded'
  // Rejecting the response to a write that counts as acknowledged would hide its loss.
  const condition = request === 'write' && kind === 'degraded' ? undefined : deriveCondition(request, bad, good)
  const texts = { text: quotationOf(example.newBlocks), missing: quotationOf(example.gone) }
  return [{ request, step, status: example.page.status!, kind, ...texts, condition }]
}

/** Returns the worst change of each request. */
export function findResponseChanges(
  samples: readonly ResponseSamples[] | undefined,
  { accept }: { readonly accept?: AcceptSettings | undefined },
): readonly ResponseChange[] {
  const changes = (samples ?? [])
    .flatMap((ofClient) => findChange(ofClient, accept?.pages ?? []))
    .toSorted((left, right) => worstFirst.indexOf(left.kind) - worstFirst.indexOf(right.kind))
  return [...Map.groupBy(changes, ({ request }) => request).values()].map(([worst]) => worst!)
}

export const responseChangesOf = ({ evidence, runbook }: DrillRecord): readonly ResponseChange[] =>
  evidence.responseFindings ?? findResponseChanges(evidence.responseChanges, runbook.topology)
