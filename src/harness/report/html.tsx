// Renders report.html: the results, the diagnosis and the timeline on the first screen, and the other sections folded.
import type { ComponentChild } from 'preact'
import type { Journal } from '#schema/journal.ts'
import type { ResilienceMap } from '#schema/map.ts'
import type { Section } from './content.ts'
import { type Headline, rpoHeadline, rtoHeadline, scopeOf } from './headlines.ts'
import { lossTables } from './losses.ts'
import type { ReportInput } from './report-input.ts'
import { describeFaults } from './results.ts'
import { sectionsOf } from './sections.ts'
import { testRecord } from './test-record.ts'
import { timelineData } from './timeline-data.ts'
import { foldView, sectionContent, statusView } from './ui/blocks.tsx'
import { caseDialogView } from './ui/case-dialog.tsx'
import { renderDocument } from './ui/document.tsx'
import { describeMap, mapView } from './ui/map.tsx'
import { steeringViews } from './ui/recovery-curves.tsx'
import { timelineView } from './ui/timeline.tsx'

const maxIncidents = 200
const firstScreen = ['diagnosis', 'fixes', 'cases', 'results', 'data-sets']

function headerView(journal: Journal, subject: string): ComponentChild {
  const { verdict, title, stack, startedAt } = journal
  const date = new Date(startedAt).toISOString().slice(0, 16).replace('T', ' ')
  return (
    <header>
      {statusView(verdict, verdict.toUpperCase())}
      <div>
        <h1>{title}</h1>
        <div class="soft">{`${subject} · ${stack.label} · ${date} UTC`}</div>
      </div>
    </header>
  )
}

function headlinesView(journal: Journal): ComponentChild {
  const scope = scopeOf(journal)
  const item = (name: string, { value, detail }: Headline): ComponentChild => (
    <div>
      <dt>{name + scope}</dt>
      <dd>
        <b>{value}</b>
        {detail}
      </dd>
    </div>
  )
  return (
    <dl class="card headlines">
      {item('RTO: time until service was restored', rtoHeadline(journal))}
      {item('RPO: acknowledged writes', rpoHeadline(journal))}
    </dl>
  )
}

interface RenderedSection extends Section {
  readonly content: readonly ComponentChild[]
}

function renderSections(
  sections: readonly Section[],
  additions: Record<string, readonly ComponentChild[]> = {},
): readonly RenderedSection[] {
  return sections
    .map((section) => ({ ...section, content: [...sectionContent(section), ...(additions[section.id] ?? [])] }))
    .filter(({ content }) => content.length > 0)
}

function cardView(sections: readonly RenderedSection[], id: string): ComponentChild {
  const section = sections.find((candidate) => candidate.id === id)
  if (section === undefined) return null
  return (
    <section id={id} class="card" aria-label={section.title}>
      {!firstScreen.includes(id) && <h2>{section.title}</h2>}
      {section.content}
    </section>
  )
}

function detailsView(details: readonly RenderedSection[]): ComponentChild {
  const links = details.map(({ id, title }) => <a href={`#${id}`}>{title}</a>)
  return [
    <nav aria-label="Details">{links}</nav>,
    details.map(({ id, title, content }) => foldView(id, title, content)),
  ]
}

function drillPage(input: ReportInput): ComponentChild {
  const { journal, integrity } = input
  // Additions to the sections that need graphics or the raw files.
  const additions: Record<string, readonly ComponentChild[]> = {
    loss: sectionContent({ id: 'loss', title: 'Data loss', tables: lossTables(input) }),
    steering: steeringViews(journal),
  }
  const sections = renderSections(
    [...sectionsOf(journal, integrity.changed, maxIncidents), testRecord(journal, integrity)],
    additions,
  )
  const unfolded = [...firstScreen, ...sections.filter(({ isInSummary }) => isInSummary).map(({ id }) => id)]
  const [diagnosis, ...results] = unfolded.map((id) => cardView(sections, id))
  return [
    headerView(journal, `Faults: ${describeFaults(journal)}`),
    <div class="overview">
      {headlinesView(journal)}
      {diagnosis}
    </div>,
    results,
    timelineView(timelineData(input)),
    detailsView(sections.filter(({ id }) => !unfolded.includes(id))),
  ]
}

function mapPage({ journal, integrity }: ReportInput, map: ResilienceMap): ComponentChild {
  const sections = renderSections(sectionsOf(journal, integrity.changed))
  return [
    headerView(journal, describeMap(journal, map)),
    cardView(sections, 'results'),
    mapView(journal, map),
    cardView(sections, 'map-round-trips'),
    detailsView(sections.filter(({ id }) => id !== 'results' && !id.startsWith('map-'))),
  ]
}

export function renderHtml(input: ReportInput): string {
  const { journal, cases = [] } = input
  const source = `Drill ${journal.drill}, runbook ${journal.runbook}, seed ${journal.seed}, world ${journal.world}.`
  return renderDocument(
    `${journal.verdict}: ${journal.title}`,
    journal.map === undefined ? drillPage(input) : mapPage(input, journal.map),
    cases.map((own) => caseDialogView(journal, own)),
    <footer class="soft">{source}</footer>,
  )
}
