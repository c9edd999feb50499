// The results of a map: its weaknesses beside the picture, and then the table.
import type { ComponentChild } from 'preact'
import type { Journal } from '#schema/journal.ts'
import type { ResilienceMap, Weakness } from '#schema/map.ts'
import { resultOf } from '#schema/rules.ts'
import { formatCount } from '#schema/values.ts'
import { caseAnchor, caseJournals } from '../cases.ts'
import { fixesOfWeakness, remarkFacts, verdictFacts } from '../map-sections.ts'
import { factsView, fixView, statusView } from './blocks.tsx'
import { pictureView } from './map-picture.tsx'
import { matrixView } from './map-table.tsx'

/** Longer lists are folded, to leave room for the table on the first screen. */
const maxUnfolded = 3

function shortList<Item>(items: readonly Item[], view: (items: readonly Item[]) => ComponentChild): ComponentChild {
  const rest = items.slice(maxUnfolded)
  if (rest.length <= 1) return view(items)
  return (
    <>
      {view(items.slice(0, maxUnfolded))}
      <details class="fold">
        <summary class="soft more">{`${rest.length} more`}</summary>
        {view(rest)}
      </details>
    </>
  )
}

function adviceView(journal: Journal, weakness: Weakness): ComponentChild {
  const fixes = fixesOfWeakness(journal, weakness).map((fix) => <p>{fixView(fix)}</p>)
  const links = weakness.cases.map((name) => <a href={`#${caseAnchor(name)}`}>{name}</a>)
  return (
    <>
      <div class="fix">
        <b>Fix</b>
        <div>{fixes}</div>
      </div>
      <p class="case-links soft">Timeline and logs:{links}</p>
    </>
  )
}

function weaknessesView(journal: Journal, [worst, ...others]: readonly Weakness[]): ComponentChild {
  if (worst === undefined)
    return (
      <>
        <h2>No weakness was found</h2>
        <p class="soft">This holds only for the cells below that have a result.</p>
      </>
    )
  const otherView = (weakness: Weakness): ComponentChild => (
    <details class="fold">
      <summary>{weakness.summary}</summary>
      {adviceView(journal, weakness)}
    </details>
  )
  return (
    <>
      <h2>{statusView('error', 'Worst weakness')}</h2>
      <p class="worst">{worst.summary}</p>
      {adviceView(journal, worst)}
      {others.length > 0 && <h3>Other weaknesses</h3>}
      {shortList(others, (weaknesses) => weaknesses.map(otherView))}
    </>
  )
}

/** Explains why a map with weaknesses can pass. */
export function describeMap(journal: Journal, { rows }: ResilienceMap): string {
  const count = `${rows.length} of ${formatCount(journal.cases!.length, 'case')}`
  if (journal.verdict !== 'pass') return count
  const isGated = resultOf(journal, 'no-worse-cell').status === 'pass'
  return `${count} · ${isGated ? 'no worse than the saved map' : 'every request recovered; not compared with a saved map'}`
}

export function mapView(journal: Journal, map: ResilienceMap): ComponentChild {
  const problems = verdictFacts(journal)
  const remarks = remarkFacts(journal)
  const notPassed = caseJournals(journal).filter(({ verdict }) => verdict !== 'pass')
  return (
    <>
      {problems.length > 0 && (
        <section id="verdict" class="card" aria-label="Verdict">
          {shortList(problems, factsView)}
        </section>
      )}
      <div class="map-overview">
        <section id="weaknesses" class="card" aria-label="Weaknesses">
          {weaknessesView(journal, map.weaknesses)}
        </section>
        {pictureView(map)}
      </div>
      {remarks.length > 0 && (
        <section id="remarks" class="card" aria-label="Remarks">
          {factsView(remarks)}
        </section>
      )}
      {matrixView(map, new Map(notPassed.map((own) => [own.case!, statusView(own.verdict)])))}
    </>
  )
}
