// The results of a drill's cases, shared by the terminal, HTML, Markdown and JUnit reports.
import { presentationOf } from '#extensions/registry.ts'
import { type CaseResult, type Journal, listedCases } from '#schema/journal/journal.ts'
import { withholdsPass } from '#schema/journal/rules.ts'
import type { ReportTable } from './content.ts'
import { resultsOf } from './data-set-rows.ts'
import { objectivesOf } from './rules.ts'

/** The journals of the cases that ran; the journal itself if it has no cases. */
export function caseJournals(whole: Journal): readonly Journal[] {
  return listedCases(whole)?.flatMap(({ journal }) => journal ?? []) ?? [whole]
}

export function wasLeftOut(status: CaseResult['status'] | 'error'): status is 'skipped' | 'not-selected' {
  return status === 'skipped' || status === 'not-selected'
}

/** The reason why a case was not selected. */
export function describeOmission(provider: CaseResult['provider']): string {
  return provider?.selects === false ? `not documented for ${provider.label}` : 'not selected'
}

type NamedChoice = Pick<CaseResult, 'name' | 'provider'>

function nameWithDowntime({ name, provider }: NamedChoice): string {
  if (provider?.downtime === undefined) return name
  const { documentedMs, usedMs } = provider.downtime
  const override = usedMs === documentedMs ? '' : `, but you set ${usedMs / 1000} s`
  return `${name} (${documentedMs / 1000} s${override})`
}

/** One sentence for each provider, without a full stop. */
export function describeProviders(cases: readonly NamedChoice[]): readonly string[] {
  const selected = cases.filter(({ provider }) => provider?.selects)
  return [...Map.groupBy(selected, ({ provider }) => provider!.label)].map(
    ([label, providerCases]) => `${label} selects ${[...new Set(providerCases.map(nameWithDowntime))].join(', ')}`,
  )
}

/** The rules that kept a case from passing, the objectives that it met, or the reason why it did not run. */
export function describeCase({ status, reason, provider, journal }: CaseResult): string {
  if (journal === undefined) return status === 'not-selected' ? describeOmission(provider) : `not run: ${reason}`
  const met = objectivesOf(journal).filter((result) => result.status === 'pass')
  const results = status === 'pass' ? met : journal.rules.filter(withholdsPass)
  return results.map((result) => `${result.id}: ${result.reason}`).join('; ')
}

/**
 * Names the previous case if it passed, but may have caused this case's problem. That is possible if this case lost
 * data from before its start, or went wrong before it injected a fault.
 * @param result a case that failed, or whose result is unknown
 */
export function suspectOf(result: CaseResult, cases: readonly CaseResult[]): string | undefined {
  const { journal } = result
  const previous = cases.slice(0, cases.indexOf(result)).findLast((other) => !wasLeftOut(other.status))
  const mayDepend =
    journal === undefined ||
    journal.incidents[0]?.cause === 'unexplained' ||
    (journal.interruption !== null && journal.faults.length === 0) ||
    journal.rules.some((rule) => withholdsPass(rule) && presentationOf(rule).dependsOnEarlierDrills)
  return mayDepend && previous?.status === 'pass' ? previous.name : undefined
}

/** The HTML ID of a case in report.html, or of a part of that case. Names contain no slash, so IDs are unique. */
export const caseAnchor = (...names: readonly string[]): string => ['case', ...names].join('/')

/** The command that reruns only this case. It replaces the original `--case`, because a second one would add to it. */
export function caseCommand({ command, case: name }: Journal): string | null {
  return command === null ? null : `${command.replace(/ --case \S+/, '')} --case ${name}`
}

/** The rows that the dashboard shows for the cases. */
export function caseResultRows(whole: Journal) {
  return caseJournals(whole).map((caseJournal) => ({ name: caseJournal.case!, ...resultsOf(caseJournal) }))
}

/** The table of cases. It has no rows if the drill has no cases. */
export function casesTable(whole: Journal): ReportTable {
  const rows = (listedCases(whole) ?? []).map((result) => {
    const { name, status, journal } = result
    const verdict = wasLeftOut(status) ? 'not tested' : { status }
    if (journal === undefined) return [name, verdict, '', '', describeCase(result)]
    const { restored, lost } = resultsOf(journal)
    return [name, verdict, restored, lost, describeCase(result)]
  })
  const providers = describeProviders(whole.cases ?? []).map((sentence) => `${sentence}. `)
  return {
    title: 'Cases',
    note: `${providers.join('')}Each case started from a healthy state. The metrics in this report are those of ${whole.case}.`,
    columns: ['case', 'result', 'restored', 'lost', 'details'],
    rows,
  }
}
