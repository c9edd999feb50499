// The one list of sections that the terminal, Markdown and HTML reports render.
import type { Incident, Journal } from '#schema/journal.ts'
import { describeTopology } from '#harness/runbook/describe-topology.ts'
import { resultSections } from './consistency.ts'
import type { Fact, ReportTable, Section } from './content.ts'
import { dataSetsTable } from './data-set-rows.ts'
import { type DiagnosisSummary, summarizeDiagnosis } from './diagnosis.ts'
import { environmentFacts } from './environment.ts'
import { lostIds } from './format-metrics.ts'
import { describeOwnership } from './format.ts'
import { objectiveSourceFacts } from './objective-sources.ts'
import { areasTable, incidentsTable } from './incidents.ts'
import { collectionTable, warningsOf } from './measurement-warnings.ts'
import { faultsTable, metricFacts } from './results.ts'
import { partsTable, passedChecksFacts, resultFacts, rulesTable } from './rules.ts'

/** One for each mode of the runbook database-failover. */
const maxMainDiagnoses = 4
const maxLostWrites = 10

/** The main diagnoses are that of the incident behind the RTO, followed by those that found a cause. */
export function diagnosesOf({ incidents, rto }: Journal): Record<'main' | 'others', readonly DiagnosisSummary[]> {
  const summarize = (incident: Incident): DiagnosisSummary[] => {
    const summary = summarizeDiagnosis(incident)
    if (summary === null || summary.rows.length + summary.sentences.length === 0) return []
    return [incidents.length === 1 ? summary : { ...summary, heading: `${summary.heading} (${incident.id})` }]
  }
  const worst = incidents.filter(({ id }) => id === (rto.incident ?? incidents[0]?.id))
  const withCause = incidents.filter(({ diagnosis }) => diagnosis !== null && diagnosis.causes.length > 0)
  const main = [...new Set([...worst, ...withCause])].slice(0, maxMainDiagnoses)
  const others = incidents.filter((incident) => !main.includes(incident))
  return { main: main.flatMap(summarize), others: others.flatMap(summarize) }
}

function drillFacts(journal: Journal): readonly Fact[] {
  return [
    { label: 'description', text: journal.description ?? '' },
    { label: 'stack', text: [journal.stack.label, ...describeOwnership(journal)].join('; ') },
    { label: 'reproduce', text: journal.command ?? '', isCommand: true },
  ].filter(({ text }) => text !== '')
}

const tableSection = (id: string, table: ReportTable): Section => ({ id, title: table.title, tables: [table] })

/** @param changed warnings about files that were modified after the drill */
export function sectionsOf(journal: Journal, changed: readonly string[], maxIncidents = 20): readonly Section[] {
  const { main, others } = diagnosesOf(journal)
  const lost = lostIds(journal).slice(0, maxLostWrites).join(', ')
  const areas = areasTable(journal, journal.incidents.slice(0, maxIncidents))
  const world = describeTopology(journal.topology, journal.stack.summary)
  const appendices: Section[] = [
    tableSection('incident-results', partsTable(journal)),
    tableSection('rules', rulesTable(journal)),
    tableSection('faults', faultsTable(journal)),
    tableSection('operations', collectionTable(journal)),
    { id: 'environment', title: 'Environment', facts: environmentFacts(journal) },
  ]
  return [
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
    { id: 'diagnosis', title: 'Diagnosis', diagnoses: main },
    tableSection('data-sets', dataSetsTable(journal)),
    { id: 'metrics', title: 'Metrics', facts: metricFacts(journal) },
    {
      id: 'incidents',
      title: 'Incidents',
      diagnoses: others.slice(0, maxIncidents),
      tables: [incidentsTable(journal, maxIncidents), areas],
    },
    ...resultSections(journal),
    { id: 'loss', title: 'Data loss', facts: lost === '' ? [] : [{ label: 'first lost writes', text: lost }] },
    // Not an appendix, because every report must state the stack's permissions.
    {
      id: 'topology',
      title: 'Topology',
      facts: [{ label: journal.topology.external ? 'system' : 'world', text: world }],
    },
    ...appendices.map((section) => ({ ...section, isAppendix: true })),
    { id: 'drill', title: 'About this drill', facts: drillFacts(journal) },
  ]
}
