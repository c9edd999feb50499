// Renders the HTML panel of a drill or a case: the summary, the chart, the diagnosis, the fixes and the evidence.
import type { ComponentChild } from 'preact'
import type { Journal } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { caseCommand, caseJournals } from '../../content/cases.ts'
import { doubtsOf, gapsSection } from '../../content/scope.ts'
import { clockOf } from '../../format/clock.ts'
import type { Fact, Section } from '../../content/content.ts'
import { diagnosesOf, type DiagnosisSummary } from '../../content/diagnosis.ts'
import { type Fix, fixesOf } from '../../content/fixes.ts'
import { leadOf } from '../../content/lead.ts'
import { warningsOf } from '../../content/measurement-warnings.ts'
import { objectiveSourceFacts } from '../../content/objective-sources.ts'
import type { CaseReport } from '../../report-input.ts'
import { findingsOf, passedChecksFacts } from '../../content/rules.ts'
import { sectionsOf } from '../../content/sections.ts'
import { isAppDrill } from '../../content/statements.ts'
import { summarizeSteering } from '../../content/steering.ts'
import { summaryFacts } from '../../content/summary-facts.ts'
import { diagnosisView, factsView, fixView, foldView, groupView, sectionContent } from './blocks.tsx'
import { formatElapsed } from './plot.tsx'
import { cardView, leadView } from './layout.tsx'
import { steeringViews } from './recovery-curves.tsx'
import { type TimelineData, timelineView } from './timeline.tsx'

const maxIncidents = 200
/** The sections that describe all cases at once. */
export const setupSections = ['topology', 'environment', 'drill']
const consistencySections = ['consistency', 'anomalies']
const shownElsewhere = ['results', 'cases', 'diagnosis', 'fixes', 'data-sets', 'loss', 'steering', 'not-tested']

export function fixesView(fixes: readonly Fix[]): ComponentChild {
  return fixes.length > 0 && cardView('fix', 'What to change', fixes.map(fixView))
}

function adviceOf(whole: Journal, journal: Journal): readonly Fix[] {
  const fixes = fixesOf(journal, caseJournals(whole))
  if (fixes.length > 0 || journal.verdict !== 'pass') return fixes
  const longest = diagnosesOf(journal).main[0]?.rows.find(({ isLongest }) => isLongest)
  const hint = longest?.setting ? ` For a shorter outage, start with the setting \`${longest.setting}\`.` : ''
  return [{ text: `No objective requires a change.${hint}` }]
}

/**
 * The heading of a diagnosis. If there are several incidents, it adds this incident's time on the chart. It omits an
 * outage duration that is only a lower bound.
 */
function headingOf(journal: Journal, { topic, question, incidentId }: DiagnosisSummary): string {
  const { t0, restoredMs, restoredRange, wasOnlySlow } = journal.incidents.find(({ id }) => id === incidentId)!
  const isLowerBound = topic === 'outage' && Boolean(restoredMs) && restoredRange?.highMs === null
  const text = isLowerBound && !wasOnlySlow ? 'Why was service down?' : question
  if (journal.incidents.length === 1) return text
  const onChart = `at ${Math.round(clockOf(journal).secondsOf(t0.ns))} s on the chart`
  // The dashboard counts from the start of the load, because it cannot know when a fault will come.
  const onDashboard = journal.loadNs && `${formatElapsed(sinceMs(BigInt(journal.loadNs.from), t0.ns))} into the load`
  return `${text} (${[onDashboard ?? [], onChart].flat().join(', ')})`
}

/**
 * The diagnoses to show. For an app drill, the outage's duration and phases are omitted: the report counts the app's
 * recovery from the database's return, and a second duration, counted from the fault, would be confusing.
 */
function explanationsOf(journal: Journal): readonly DiagnosisSummary[] {
  return diagnosesOf(journal).main.map((summary) => {
    const hasCause = summary.topic === 'outage' && summary.sentences.some(({ isCause }) => isCause)
    const isOnlyOutage = isAppDrill(journal) && journal.incidents.length === 1
    return hasCause && isOnlyOutage
      ? { ...summary, heading: 'Why?', rows: [] }
      : { ...summary, heading: headingOf(journal, summary) }
  })
}

/**
 * Lists the notes in full, because the chart has no room for long ones. It omits the notes that are already shown in
 * the section that reveals a blind game day's hidden fault.
 */
function notesView(journal: Journal, { marks }: TimelineData): ComponentChild {
  const { exercise, loadNs } = journal
  const notes = marks.filter(
    ({ kind, text }) => kind === 'note' && !exercise?.timeline.some((moment) => moment.text === text),
  )
  const facts = notes.map(({ range: [seconds], text }) => {
    const onChart = `${seconds.toFixed(1)} s on the chart`
    if (loadNs === null) return { label: onChart, text }
    // The dashboard counts from the start of the load.
    const elapsed = formatElapsed(1000 * (seconds - clockOf(journal).secondsOf(loadNs.from)))
    return { label: `${elapsed} into the load, ${onChart}`, text }
  })
  return sectionCard({ id: 'notes', title: 'Notes', facts })
}

function resultsView(journal: Journal): ComponentChild {
  return cardView('results', 'Results', factsView([...summaryFacts(journal), ...passedChecksFacts(journal)]))
}

/** Shows the findings, except those that only name something untested, or repeat a result. */
export function remarksView(journal: Journal, further: readonly Fact[] = []): ComponentChild {
  const routine = findingsOf(journal).filter((finding) => !doubtsOf(journal).includes(finding))
  const warnings = warningsOf(journal, []).filter(({ label }) => routine.every(({ id }) => id !== label))
  const command = journal.case === undefined ? journal.command : caseCommand(journal)
  const facts = [...warnings, ...further, { label: 'Repeat', text: command ?? '', isCommand: true }]
  const stated = facts.filter(({ text }) => text !== '')
  return stated.length > 0 && <section class="card">{factsView(stated)}</section>
}

export function sectionCard(section: Section): ComponentChild {
  const content = sectionContent(section)
  return content.length > 0 && cardView(section.id, section.title, content)
}

function detailsView({ journal, losses }: CaseReport, sections: readonly Section[]): ComponentChild {
  const elsewhere = new Set(['what-happened', ...shownElsewhere, ...setupSections, ...consistencySections, 'rules'])
  const measurements = sections.filter(({ id, isFirst, isInSummary }) => !elsewhere.has(id) && !isFirst && !isInSummary)
  const rules = sections.filter(({ id }) => id === 'rules')
  const steering = sections.filter(({ id }) => id === 'steering').flatMap(sectionContent)
  return [
    groupView(
      'Consistency',
      sections.filter(({ id }) => consistencySections.includes(id)),
    ),
    groupView('Data loss', [{ id: 'loss', title: 'Data loss', tables: losses }]),
    summarizeSteering(journal).length > 0 && foldView('Steering', [steering, steeringViews(journal)]),
    groupView('Measurements', measurements),
    groupView('Rules', rules),
  ]
}

function withFilesIn(folder: string, { facts = [], ...section }: Section): Section {
  return { ...section, facts: facts.map((fact) => (fact.file ? { ...fact, file: folder + fact.file } : fact)) }
}

/** @param logs the element that holds the timeline's data */
export function drillPanelView(whole: Journal, report: CaseReport, logs: ComponentChild): ComponentChild {
  const { journal, timeline } = report
  const folder = whole.cases === undefined ? '' : `cases/${journal.case}/`
  const sections = sectionsOf(journal, [], maxIncidents).map((section) => withFilesIn(folder, section))
  const diagnoses = explanationsOf(journal)
  const hasRoomBeside = (diagnoses[0]?.rows.length ?? 0) > 2 || journal.verdict === 'pass'
  // Without load, the chart has no requests, and serves only to filter the logs.
  const chart = <section class="card timeline">{timelineView(timeline, timeline.opening)}</section>
  return (
    <>
      {leadView(leadOf(journal), journal.verdict)}
      {sections.filter(({ id }) => id === 'what-happened' || id === 'app-state').map(sectionCard)}
      <div class="beside">
        <div class="stack answers">
          {!journal.isAtRest && chart}
          <div class="beside">
            {diagnoses.length > 0 && <section class="card why">{diagnoses.map(diagnosisView)}</section>}
            <div class="stack">
              {fixesView(adviceOf(whole, journal))}
              {hasRoomBeside && resultsView(journal)}
            </div>
          </div>
        </div>
        {sections.filter(({ isFirst }) => isFirst).map(sectionCard)}
      </div>
      {!hasRoomBeside && resultsView(journal)}
      {notesView(journal, timeline)}
      {sectionCard(gapsSection(whole))}
      {remarksView(journal, objectiveSourceFacts(journal.objectiveSources))}
      {sections
        .filter(({ id, isFirst, isInSummary }) => isInSummary && !isFirst && id !== 'app-state')
        .map(sectionCard)}
      {journal.isAtRest && chart}
      {logs}
      {detailsView(report, sections)}
    </>
  )
}
