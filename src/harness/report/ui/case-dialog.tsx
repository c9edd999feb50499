// Embeds one case of a drill in its report. browser/cases.tsx opens the dialog when a link points into it.
import { gzipSync } from 'node:zlib'
import type { ComponentChild } from 'preact'
import type { Journal } from '#schema/journal.ts'
import type { MapRow } from '#schema/map.ts'
import { caseAnchor, caseCommand } from '../cases.ts'
import type { Fact } from '../content.ts'
import { diagnosesOf } from '../diagnosis.ts'
import { fixFacts } from '../fixes.ts'
import { fixesOfWeakness } from '../map-sections.ts'
import { formatCase } from '../map-text.ts'
import { warningsOf } from '../measurement-warnings.ts'
import type { CaseReport } from '../report-input.ts'
import { resultFacts } from '../rules.ts'
import { diagnosisView, factsView, statusView } from './blocks.tsx'
import { evidenceView } from './map-table.tsx'

function caseFacts(own: Journal, advice: readonly Fact[]): readonly Fact[] {
  const results = resultFacts(own).filter(({ level }) => level !== 'not-applicable')
  const facts = [...results, ...advice, ...warningsOf(own, [])]
  const command = caseCommand(own)
  return command === null ? facts : [...facts, { label: 'repeat', text: command, isCommand: true }]
}

function drillCaseView(own: Journal): ComponentChild {
  return (
    <>
      {factsView(caseFacts(own, fixFacts(own)))}
      {diagnosesOf(own).main.map(diagnosisView)}
      <p>
        <a href={`cases/${own.case}/report.html`}>All metrics and rules of this case</a>
      </p>
    </>
  )
}

function mapCaseView(whole: Journal, own: Journal, row: MapRow): ComponentChild {
  const weaknesses = whole.map!.weaknesses.filter(({ cases }) => cases.includes(row.name))
  const advice = weaknesses.flatMap((weakness): Fact[] => [
    { level: 'warning', label: 'weakness', text: weakness.summary },
    ...fixesOfWeakness(whole, weakness).map((fix) => ({ ...fix, label: 'fix' })),
  ])
  return [factsView(caseFacts(own, advice)), evidenceView(row)]
}

export function caseDialogView(whole: Journal, { journal: own, timeline }: CaseReport): ComponentChild {
  const name = own.case!
  const row = whole.map?.rows.find((candidate) => candidate.name === name)
  const compressed = gzipSync(JSON.stringify(timeline)).toString('base64')
  return (
    <dialog id={caseAnchor(name)} class="card" aria-label={`Case ${name}`} closedby="any">
      <form method="dialog" class="controls">
        <h2>{row ? formatCase(row) : statusView(own.verdict, name)}</h2>
        <button>Close</button>
      </form>
      {row ? mapCaseView(whole, own, row) : drillCaseView(own)}
      <noscript>{`Enable scripts for the timeline and logs, or read the files in cases/${name}.`}</noscript>
      <section class="timeline" aria-label={`Timeline of ${name}`} data-gzip={compressed} />
    </dialog>
  )
}
