// The one list of sections that the terminal, Markdown and HTML reports render.
import { type Journal, listedCases } from '#schema/journal/journal.ts'
import { featureReports } from '#extensions/registry.ts'
import { describeTopology } from '#plan/topology/describe-topology.ts'
import { lostIds } from '../format/format-metrics.ts'
import { describeTags } from '../format/format.ts'
import { caseJournals, casesTable } from './cases.ts'
import { gapsSection } from './scope.ts'
import { resultSections } from './consistency.ts'
import type { Fact, ReportTable, Section } from './content.ts'
import { dataSetsTable } from './data-set-rows.ts'
import { diagnosesOf } from './diagnosis.ts'
import { environmentFacts } from './environment.ts'
import { faultsSection } from './fault-rows.ts'
import { fixFacts } from './fixes.ts'
import { objectiveSourceFacts } from './objective-sources.ts'
import { areasTable, incidentsTable } from './incidents.ts'
import { warningsOf } from './measurement-warnings.ts'
import { faultsTable, metricFacts } from './results.ts'
import { passedChecksFacts, resultFacts, rulesTable } from './rules.ts'
import { brokenPagesTable, stateTable } from './state.ts'
import { overviewOf } from '../overview.ts'

const maxLostWrites = 10
const sectionsAboutLoad: ReadonlySet<string> = new Set(['data-sets', 'metrics', 'incidents'])

function drillFacts(journal: Journal): readonly Fact[] {
  return [
    { label: 'description', text: journal.description ?? '' },
    { label: 'stack', text: [journal.stack.label, ...describeTags(journal)].join('; ') },
    { label: 'reproduce', text: journal.command ?? '', isCommand: true },
  ].filter(({ text }) => text !== '')
}

const tableSection = (id: string, table: ReportTable): Section => ({ id, title: table.title, tables: [table] })

/** @param changed warnings about files that were modified after the drill */
export function sectionsOf(journal: Journal, changed: readonly string[], maxIncidents = 20): readonly Section[] {
  const { others } = diagnosesOf(journal)
  const worstFirst = caseJournals(journal).toSorted(
    (left, right) => Number(right.case === journal.case) - Number(left.case === journal.case),
  )
  const underLoad = worstFirst.filter(({ isAtRest }) => !isAtRest)
  const main = underLoad.flatMap((caseJournal) =>
    diagnosesOf(caseJournal).main.map((summary) =>
      listedCases(journal) === undefined ? summary : { ...summary, heading: `${caseJournal.case}: ${summary.heading}` },
    ),
  )
  const lost = lostIds(journal).slice(0, maxLostWrites).join(', ')
  const areas = areasTable(journal, journal.incidents.slice(0, maxIncidents))
  const world = describeTopology(journal.topology, journal.stack.summary)
  const appendices: Section[] = [
    tableSection('rules', rulesTable(journal)),
    tableSection('faults', faultsTable(journal)),
    { id: 'environment', title: 'Environment', facts: environmentFacts(journal) },
  ]
  const added = featureReports().flatMap((report) => report.sections?.(journal) ?? [])
  const sections: readonly Section[] = [
    faultsSection(journal),
    ...added.filter(({ isFirst }) => isFirst),
    { ...tableSection('app-state', stateTable(journal)), isInSummary: true },
    {
      id: 'results',
      title: 'Objectives and findings',
      facts: [
        ...resultFacts(journal),
        ...passedChecksFacts(journal),
        ...objectiveSourceFacts(journal.objectiveSources),
        ...warningsOf(journal, changed),
      ],
    },
    tableSection('cases', casesTable(journal)),
    { id: 'diagnosis', title: 'Diagnosis', diagnoses: main },
    { id: 'fixes', title: 'What to change', facts: fixFacts(journal) },
    ...added.filter(({ isFirst }) => !isFirst),
    tableSection('broken-pages', brokenPagesTable(journal)),
    gapsSection(journal),
    tableSection('data-sets', dataSetsTable(journal)),
    { id: 'metrics', title: 'Metrics', facts: metricFacts(journal) },
    {
      id: 'incidents',
      title: 'Incidents',
      diagnoses: others.filter(
        ({ sentences }, index) => index < maxIncidents || sentences.some(({ isCause }) => isCause),
      ),
      tables: [incidentsTable(journal, maxIncidents), areas],
    },
    ...resultSections(journal),
    { id: 'loss', title: 'Data loss', facts: lost === '' ? [] : [{ label: 'first lost writes', text: lost }] },
    // Not an appendix, because every report must state the stack's permissions.
    {
      id: 'topology',
      title: 'Topology',
      facts: [{ label: journal.topology.hasNoContainers ? 'system' : 'world', text: world }],
    },
    ...appendices.map((section) => ({ ...section, isAppendix: true })),
    { id: 'drill', title: 'About this drill', facts: drillFacts(journal) },
  ]
  if (journal.isAtRest) return sections.filter(({ id }) => !sectionsAboutLoad.has(id))
  const overview = overviewOf(journal)
  if (overview === undefined) return sections
  // The other sections describe only one case.
  const general = sections.filter(({ id }) => ['topology', 'rules', 'environment', 'drill'].includes(id))
  const changes = changed.map((text): Fact => ({ level: 'error', label: 'changed', text }))
  return [{ id: 'results', title: 'Modified files', facts: changes }, ...overview.sections(journal), ...general]
}
