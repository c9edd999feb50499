// The drill's steps and notes, and the stack's events. Times count from the start of the load.
import type { ComponentChild } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { formatElapsed } from '#report/html/ui/plot.tsx'
import { formatClock } from '../model/format.ts'
import type { Series } from '../model/state.ts'
import { Panel } from './panels.tsx'
import { TextForm } from './text-form.tsx'
import type { View } from './view.ts'

const stateLabels = { waiting: '', running: 'running…', done: '', failed: 'failed', skipped: 'skipped' }

function timeView(atMs: number | null, { loadStartMs, ok }: Series): ComponentChild {
  if (atMs === null) return <time />
  const isPlotted = ok.length > 0 && atMs >= loadStartMs
  return <time>{isPlotted ? formatElapsed(atMs - loadStartMs) : formatClock(atMs)}</time>
}

export function Steps({ state: { drill, series }, canAct, actions }: View): ComponentChild {
  const list = useRef<HTMLOListElement>(null)
  const steps = drill?.steps ?? []
  // The waiting steps of a runbook are its plan, but those of a game day have just been requested.
  const current = steps.findLastIndex(({ state }) => drill?.interactive !== undefined || state !== 'waiting')
  useEffect(() => {
    const log = list.current!
    // The observer also runs once at first. The log shrinks when the panels above it grow.
    const observer = new ResizeObserver(() => {
      // scrollIntoView would also scroll the page.
      const item = log.querySelectorAll('li')[current]
      if (item !== undefined) log.scrollTop = item.offsetTop + (item.offsetHeight - log.clientHeight) / 2
    })
    observer.observe(log)
    return () => observer.disconnect()
  }, [current, steps[current]?.note])
  return (
    <Panel id="steps" title={drill === null || drill.interactive ? 'Steps and notes' : drill.title}>
      <ol ref={list} class="log scrolls" tabIndex={0} aria-label="Steps" aria-live="polite">
        {steps.length === 0 && <li class="soft">None</li>}
        {steps.map(({ title, kind, state, note, startedMs }) => (
          <li class={state}>
            {timeView(startedMs, series)}
            <p>
              {kind === 'note' ? <i>{title}</i> : title} <span class="soft">{stateLabels[state]}</span>
              {state !== 'done' && <small>{note}</small>}
            </p>
          </li>
        ))}
      </ol>
      {canAct && <TextForm label="Write a note" button="Add" send={(note) => actions.send({ note })} />}
    </Panel>
  )
}

export function Events({ state: { timeline, series } }: View): ComponentChild {
  if (timeline.length === 0) return null
  return (
    <details id="events" class="card">
      <summary>Events</summary>
      <ol class="log scrolls" tabIndex={0} aria-label="Events">
        {timeline.map(({ atMs, source, kind, text }) => (
          <li>
            {timeView(atMs, series)}
            <p>
              {text}{' '}
              <small>
                {source} · {kind}
              </small>
            </p>
          </li>
        ))}
      </ol>
    </details>
  )
}
