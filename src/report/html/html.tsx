// Renders the report.html of a drill.
import { gzipSync } from 'node:zlib'
import type { ComponentChild } from 'preact'
import { type CaseResult, type Journal, listedCases } from '#schema/journal/journal.ts'
import { formatCount } from '#schema/values.ts'
import { caseAnchor, describeCase } from '../content/cases.ts'
import { mainResultsOf } from '../content/lead.ts'
import { changeFacts } from '../content/measurement-warnings.ts'
import type { CaseReport, ReportInput } from '../report-input.ts'
import { sectionsOf } from '../content/sections.ts'
import { recordedResults, testRecord } from '../test-record.ts'
import { caseReport } from './timeline-data.ts'
import { groupView } from './ui/blocks.tsx'
import { renderDocument } from './ui/document.tsx'
import { drillPanelView, sectionCard, setupSections } from './ui/drill-panel.tsx'
import { headerView, type Panel, panelsView } from './ui/layout.tsx'
import { inlineJson } from './ui/timeline.tsx'
import { type OverviewPage, statusOf } from '../overview.ts'

/**
 * Embeds the timeline's data in the element in which browser/panels.ts later draws the logs. A drill with cases has too
 * much data for plain JSON, so its data is compressed.
 */
function logsView(whole: Journal, { timeline }: CaseReport): ComponentChild {
  const json = inlineJson(timeline)
  const isPlain = listedCases(whole) === undefined
  const text = isPlain ? json : gzipSync(json).toString('base64')
  return (
    <section class="card evidence">
      <noscript>Enable scripts for zooming, plots and logs, or read logs.ndjson and timeline.ndjson.</noscript>
      <script type={isPlain ? 'application/json' : 'application/gzip'} dangerouslySetInnerHTML={{ __html: text }} />
    </section>
  )
}

function casePanel({ journal: whole, cases = [] }: ReportInput, result: CaseResult, page?: OverviewPage): Panel {
  const { name, status } = result
  const id = caseAnchor(name)
  const report = cases.find(({ journal }) => journal.case === name)
  if (report === undefined)
    return { id, name, status: status === 'unknown' ? status : 'not-applicable', summary: describeCase(result) }
  const logs = logsView(whole, report)
  if (page !== undefined) return page.casePanel(whole, report.journal, logs)
  const [summary] = mainResultsOf(report.journal)
  return { id, name, status: report.journal.verdict, summary, content: drillPanelView(whole, report, logs) }
}

function bodyView(input: ReportInput, page?: OverviewPage): ComponentChild {
  const { journal, cases = [] } = input
  const overview = { id: 'overview', name: 'Overview', status: statusOf(journal) }
  const listed = listedCases(journal)
  if (listed === undefined) {
    const report = caseReport(input)
    return panelsView(
      [{ ...overview, content: drillPanelView(journal, report, logsView(journal, report)) }],
      overview.id,
    )
  }
  const panels = listed
    .filter(({ status }) => status !== 'not-selected')
    .map((caseResult) => casePanel(input, caseResult, page))
  if (page === undefined) return panelsView(panels, caseAnchor(journal.case!))
  return panelsView([{ ...overview, content: page.view(journal, cases) }, ...panels], overview.id)
}

function scopeFacts(journal: Journal): readonly string[] {
  const { cases, dataSets, dataSet } = journal
  const facts = dataSets === undefined ? [] : [`chart of the data set ${dataSet}`]
  if (cases === undefined) return facts
  const ran = cases.filter((caseResult) => caseResult.journal !== undefined)
  return [...facts, `${ran.length} of ${formatCount(cases.length, 'case')} ran`]
}

/** @param page that of the drill's overview, if it has one */
export function renderHtml(input: ReportInput, page?: OverviewPage): string {
  const { journal, integrity } = input
  const { title, stack, startedAt } = journal
  const status = statusOf(journal)
  const sections = sectionsOf(journal, [])
  const only = (...ids: readonly string[]) => sections.filter(({ id }) => ids.includes(id))
  const source = `Drill ${journal.drill}, runbook ${journal.runbook}, seed ${journal.seed}, world ${journal.world}.`
  const record = (
    <div id="record">{groupView('Test record', [testRecord(journal, integrity, recordedResults(journal))])}</div>
  )
  return renderDocument(
    { title: `${status}: ${title}`, styleSheet: page?.styleSheet },
    headerView(status, title, [stack.label, ...(page ? [page.describe(journal)] : scopeFacts(journal))], startedAt),
    sectionCard({ id: 'changed', title: 'Modified files', facts: changeFacts(integrity.changed) }),
    bodyView(input, page),
    only('data-sets').map(sectionCard),
    page === undefined ? record : groupView('Rules', only('rules')),
    groupView('Setup', only(...setupSections)),
    <footer class="soft">{source}</footer>,
  )
}
