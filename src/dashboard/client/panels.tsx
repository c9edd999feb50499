// The panels beside the picture: approvals, results, faults and outages.
import type { ComponentChild } from 'preact'
import { formatElapsed } from '#report/html/ui/plot.tsx'
import { formatMs, formatSpan } from '../model/format.ts'
import { TextForm } from './text-form.tsx'
import { moveFocus, type View } from './view.ts'

export function Panel({
  id,
  title,
  children,
}: {
  id: string
  title: string
  children: ComponentChild
}): ComponentChild {
  return (
    <section id={id} class="card" aria-label={title} tabIndex={-1}>
      <h2>{title}</h2>
      {children}
    </section>
  )
}

export function Approval({ state: { drill }, actions }: View): ComponentChild {
  if (!drill?.approval || !drill.isAlive) return null
  const { id, question } = drill.approval
  function answer(choice: 'confirm' | 'decline'): void {
    moveFocus('panels')
    void actions.answer(id, choice)
  }
  return (
    <Panel id="approval" title="The drill is waiting for you">
      <p role="alert">{question}</p>
      <div class="row">
        <button class="primary" onClick={() => answer('confirm')}>
          Confirm
        </button>
        <button onClick={() => answer('decline')}>Decline</button>
      </div>
    </Panel>
  )
}

export function Results({ state: { drill } }: View): ComponentChild {
  if (!drill?.hasReport) return null
  const { results = [], lead, folder } = drill
  return (
    <Panel id="results" title="Results">
      {lead && <p>{lead}</p>}
      {results.map(({ name, restored, lost }) => (
        <>
          {results.length > 1 && <h3>{name}</h3>}
          <dl>
            {Object.entries({ 'Recovery time (RTO)': restored, 'Data loss (RPO)': lost }).map(
              ([label, { text, why }]) => (
                <div>
                  <dt class="soft">{label}</dt>
                  <dd>
                    <b>{text}</b> <small>{why}</small>
                  </dd>
                </div>
              ),
            )}
          </dl>
        </>
      ))}
      <small>Saved in {folder}</small>
    </Panel>
  )
}

export function Exercise({ canAct, actions }: View): ComponentChild {
  return (
    <Panel id="exercise" title="Blind game day">
      <p>A hidden fault begins at a random time. Find it, and repair it with your own tools.</p>
      {canAct && (
        <button class="primary" onClick={() => void actions.send({ notice: true })}>
          We noticed it
        </button>
      )}
      {canAct && (
        <TextForm label="What do you suspect?" button="Record" send={(suspect) => actions.send({ suspect })} />
      )}
    </Panel>
  )
}

export function Faults({ state, nowMs, canAct, actions }: View): ComponentChild {
  const faults = state.faults.filter((fault) => fault.state !== 'healed')
  if (faults.length === 0 && state.drill?.state === 'ended') return null
  function heal(id: string): void {
    moveFocus('faults')
    void actions.send({ heal: id })
  }
  return (
    <Panel id="faults" title="Active faults">
      {faults.length === 0 && <p class="soft">None</p>}
      {faults.map(({ id, title, sinceMs, endedMs }) => (
        <article key={id} class={`row tinted ${endedMs === null ? 'bad' : 'doubt'}`}>
          <p>
            <b>{title}</b> <small>{endedMs === null ? `${formatSpan(nowMs - sinceMs)} ago` : 'healing…'}</small>
          </p>
          {canAct && endedMs === null && (
            <button aria-label={`Heal: ${title}`} onClick={() => heal(id)}>
              Heal
            </button>
          )}
        </article>
      ))}
    </Panel>
  )
}

export function Outages({ state: { outages, series } }: View): ComponentChild {
  return (
    <Panel id="outages" title="Past outages">
      <div class="scrolls" tabIndex={0} role="log" aria-label="Past outages">
        {outages.length === 0 && <p class="soft">None</p>}
        {outages.toReversed().map(({ sinceMs, durationMs, isEstimate, cause, diagnosis }) => (
          <article key={sinceMs}>
            <p>
              <strong>
                {isEstimate && 'about '}
                {formatMs(durationMs)}
              </strong>{' '}
              <span class="soft">began {formatElapsed(sinceMs - series.loadStartMs)} into the load</span>
            </p>
            <b>{cause}</b>
            {diagnosis.map((sentence) => (
              <p>{sentence}</p>
            ))}
          </article>
        ))}
      </div>
    </Panel>
  )
}
