// The results of one drill in whole sentences, for the summary at the top of a report.
import type { Journal } from '#schema/journal/journal.ts'
import type { Fact } from './content.ts'
import { withoutImplicitRegion } from './lead.ts'
import { proofFacts } from './proof.ts'
import { labelOfRule } from './state.ts'
import { sentenceOf, statementsOf } from './statements.ts'
import { featureReports } from '#extensions/registry.ts'

export function summaryFacts(journal: Journal): readonly Fact[] {
  const { problems, others } = statementsOf(journal)
  const added = featureReports()
    .flatMap((report) => report.rows?.(journal) ?? [])
    .filter(({ isInSummary }) => isInSummary)
  const explanationsOf = (rule: string) => added.filter(({ explains }) => explains === rule).map(({ text }) => text)
  const facts = [...problems, ...others].map((statement): Fact => ({
    label: labelOfRule(journal, statement.id),
    level: statement.status,
    text: [withoutImplicitRegion(sentenceOf(statement)), ...explanationsOf(statement.id)].join(' '),
  }))
  return [...facts, ...added.filter(({ explains }) => explains === undefined), ...proofFacts(journal)]
}
