// Renders report.html: the results, the diagnosis and the timeline on the first screen, and the other sections folded.
import { type ComponentChild, h } from 'preact'
import type { Journal } from '#protocol/journal.ts'
import { type Headline, rpoHeadline, rtoHeadline } from './headlines.ts'
import { lossTables } from './losses.ts'
import type { ReportInput } from './report-input.ts'
import { describeFaults } from './results.ts'
import { sectionsOf } from './sections.ts'
import { testRecord } from './test-record.ts'
import { timelineData } from './timeline-data.ts'
import { foldView, sectionContent, statusView } from './ui/blocks.ts'
import { renderDocument } from './ui/document.ts'
import { steeringViews } from './ui/recovery-curves.ts'
import { timelineView } from './ui/timeline.ts'

const maxIncidents = 200
const firstScreen = ['diagnosis', 'results', 'data-sets']

function headerView(journal: Journal): ComponentChild {
  const { verdict, title, stack, startedAt } = journal
  const date = new Date(startedAt).toISOString().slice(0, 16).replace('T', ' ')
  const subtitle = h('div', { class: 'soft' }, `Faults: ${describeFaults(journal)} · ${stack.label} · ${date} UTC`)
  return h('header', {}, statusView(verdict, verdict.toUpperCase()), h('div', {}, h('h1', {}, title), subtitle))
}

function headlinesView(journal: Journal): ComponentChild {
  const scope = journal.dataSets === undefined ? '' : ` (${journal.dataSet})`
  const item = (name: string, { value, detail }: Headline): ComponentChild =>
    h('div', {}, h('dt', {}, name + scope), h('dd', {}, h('b', {}, value), detail))
  const rto = item('RTO: time until service was restored', rtoHeadline(journal))
  return h('dl', { class: 'card headlines' }, rto, item('RPO: acknowledged writes', rpoHeadline(journal)))
}

export function renderHtml(input: ReportInput): string {
  const { journal, integrity } = input
  // Additions to the sections that need graphics or the raw files.
  const additions: Record<string, readonly ComponentChild[]> = {
    loss: sectionContent({ id: 'loss', title: 'Data loss', tables: lossTables(input) }),
    steering: steeringViews(journal),
  }
  const sections = [...sectionsOf(journal, integrity.changed, maxIncidents), testRecord(journal, integrity)]
    .map((section) => ({ ...section, content: [...sectionContent(section), ...(additions[section.id] ?? [])] }))
    .filter(({ content }) => content.length > 0)
  const unfolded = [...firstScreen, ...sections.filter(({ isInSummary }) => isInSummary).map(({ id }) => id)]
  const [diagnosis, ...results] = unfolded.map((id) => {
    const section = sections.find((candidate) => candidate.id === id)
    const heading = !firstScreen.includes(id) && h('h2', {}, section?.title)
    return section && h('section', { id, class: 'card', 'aria-label': section.title }, heading, section.content)
  })
  const details = sections.filter(({ id }) => !unfolded.includes(id))
  const links = details.map(({ id, title }) => h('a', { href: `#${id}` }, title))
  const source = `Drill ${journal.drill}, runbook ${journal.runbook}, seed ${journal.seed}, world ${journal.world}.`
  return renderDocument(
    `${journal.verdict}: ${journal.title}`,
    headerView(journal),
    h('div', { class: 'overview' }, headlinesView(journal), diagnosis),
    results,
    timelineView(timelineData(input)),
    h('nav', { 'aria-label': 'Details' }, links),
    details.map(({ id, title, content }) => foldView(id, title, content)),
    h('footer', { class: 'soft' }, source),
  )
}
