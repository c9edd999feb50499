// Decides which pages a failover, a failback or a restore has broken.
import type { ComparedPage } from '#schema/record/app-state.ts'
import { withoutDigests } from '#schema/load/page.ts'
import { policy } from '../../policy.ts'
import { commonTo, comparePage, type Symptom, templatesOf } from './compare.ts'

export interface JudgedPage extends ComparedPage {
  readonly symptom: Symptom
}

const stableBlocksOf = ({ before }: ComparedPage): readonly string[] =>
  commonTo(before.map(({ blocks = [] }) => blocks))

/** The templates whose numbers vary on some page without a fault, such as the time that the page took. */
function findVaryingTemplates(pages: readonly ComparedPage[]): ReadonlySet<string> {
  const varying = pages.flatMap((page) => [
    ...new Set(page.before[0]!.blocks).difference(new Set(stableBlocksOf(page))),
  ])
  return new Set(varying.map(withoutDigests))
}

/**
 * The next move is a control. Text that time or the load has removed does not return, so text that does return was
 * missing because of this move.
 */
function findSymptom(page: ComparedPage, next: ComparedPage | undefined, varying: ReadonlySet<string>): Symptom | null {
  const { symptom, absent, added } = comparePage(page.before, page.after)
  if (next === undefined || (symptom !== null && (symptom.isCertain || symptom.kind !== 'text'))) return symptom
  const returned = [...new Set(absent).intersection(new Set(templatesOf(next.after)))]
  if (returned.length > 0) {
    // Another label, such as a region's name, may be intended.
    const isCertain = added.length === 0 || returned.some(({ length }) => length > policy.maxLabelLength)
    return { kind: 'text', isCertain, gone: returned, added }
  }
  const values = stableBlocksOf(page).filter(
    (block) =>
      page.after.blocks?.includes(block) === false &&
      next.after.blocks?.includes(block) &&
      !varying.has(withoutDigests(block)),
  )
  return symptom ?? (values.length === 0 ? null : { kind: 'value', isCertain: false, gone: values, added })
}

/** Orders pages as examples. A path without secrets is the best, and a short one is easiest to try. */
function byClarity(left: ComparedPage, right: ComparedPage): number {
  const rank = ({ name, namedFolders }: ComparedPage): number =>
    Number(name.includes('***') || !name.startsWith('/')) + Number(!namedFolders)
  return rank(left) - rank(right) || left.name.length - right.name.length
}

function needsNewLogin({ before, withOldLogin }: ComparedPage): boolean {
  const symptom = withOldLogin && comparePage(before, withOldLogin).symptom
  return symptom ? symptom.kind !== 'no-answer' : false
}

/** @param nextPages the same pages after the next move, and any that were collected in between */
export function judgePages(pages: readonly ComparedPage[], nextPages: readonly ComparedPage[] = []) {
  const varying = findVaryingTemplates(pages)
  const judged = pages.flatMap((page, index): JudgedPage[] => {
    const symptom = findSymptom(page, nextPages[index], varying)
    return symptom === null ? [] : [{ ...page, symptom }]
  })
  const { unanswered = [], broken = [] } = Object.groupBy(judged.toSorted(byClarity), ({ symptom }) =>
    symptom.kind === 'no-answer' ? 'unanswered' : 'broken',
  )
  return { broken, unanswered, loggedOut: pages.filter(needsNewLogin) }
}
