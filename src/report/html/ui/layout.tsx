// The frame that all reports share: a verdict, a list of cases at the side, and the panel of the selected one.
// The URL's fragment selects the panel through CSS, so links and the Back button work without a script.
import type { ComponentChild } from 'preact'
import { type ShownVerdict, verdictLabels } from '../../content/content.ts'
import type { Lead } from '../../content/lead.ts'
import { type Status, statusView } from './blocks.tsx'

export interface Panel {
  readonly id: string
  readonly name: string
  readonly status: Status
  /** A few words below the name. */
  readonly summary?: string | undefined
  /** Absent if the case did not run. */
  readonly content?: ComponentChild
}

export function headerView(
  verdict: ShownVerdict,
  title: string,
  facts: readonly string[],
  startedAt: string,
): ComponentChild {
  const date = `${startedAt.slice(0, 16).replace('T', ' ')} UTC`
  return (
    <header>
      {statusView(verdict, verdictLabels[verdict])}
      <h1>{title}</h1>
      <span class="soft">{[...facts, date].join(' · ')}</span>
    </header>
  )
}

export function leadView(
  { event, results: [main = 'nothing was measured', ...others] }: Lead,
  status: Status,
): ComponentChild {
  return (
    <p class={`lead ${status}`}>
      {event}: <strong>{main}</strong>
      {others.map((result) => `; ${result}`)}.
    </p>
  )
}

export function cardView(kind: string, title: string, content: ComponentChild): ComponentChild {
  return (
    <section class={`card ${kind}`}>
      <h2>{title}</h2>
      {content}
    </section>
  )
}

function entryView({ id, name, status, summary, content }: Panel): ComponentChild {
  const label = [statusView(status, name), summary && <small title={summary}> {summary}</small>]
  return content === undefined ? <div>{label}</div> : <a href={`#${id}`}>{label}</a>
}

/** @param firstId the panel that is shown until another one is selected */
export function panelsView(panels: readonly Panel[], firstId: string): ComponentChild {
  const articles = panels
    .filter(({ content }) => content !== undefined)
    .map(({ id, name, status, content }) => (
      <article id={id} class={id === firstId ? 'panel first' : 'panel'} aria-label={name}>
        {panels.length > 1 && <h2 class="panel-name">{statusView(status, name)}</h2>}
        {content}
      </article>
    ))
  return (
    <div class="panels">
      {panels.length > 1 && <nav aria-label="Cases">{panels.map(entryView)}</nav>}
      {articles}
    </div>
  )
}
