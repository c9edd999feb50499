// The headline, and the button that ends a game day or opens its report.
import type { ComponentChild } from 'preact'
import { useRef } from 'preact/hooks'
import { formatSpan } from '../model/format.ts'
import { submitDrafts } from './text-form.tsx'
import { moveFocus, type View } from './view.ts'

function describeProgress({ state: { drill, hasContainers, busyWith }, nowMs }: View): ComponentChild {
  if (drill === null || drill.state === 'ended' || !drill.isAlive)
    return (
      hasContainers &&
      busyWith === null && (
        <>
          To start a game day, run <code>firedrill gameday</code>
        </>
      )
    )
  if (drill.state !== 'running') return 'Finishing…'
  if (drill.interactive === undefined) return `Running for ${formatSpan(nowMs - Date.parse(drill.startedAt))}`
  if (drill.interactive.isOpen) return `Ends in ${formatSpan(drill.interactive.endsAtMs - nowMs)}`
  return drill.steps.length === 0 ? 'Measuring the baseline…' : 'Finishing…'
}

/** The new tab inherits the session storage, and so the token, with which it gets a ticket for each reload. */
function openReport(): void {
  window.open('/?report')
}

function Finish({ state, actions }: View): ComponentChild {
  const dialog = useRef<HTMLDialogElement>(null)
  async function finish(): Promise<void> {
    dialog.current!.close()
    moveFocus('headline')
    if (await submitDrafts()) await actions.send('finish')
  }
  return (
    <>
      <button class="primary" onClick={() => dialog.current!.showModal()}>
        {state.isBlind ? 'Finish and reveal' : 'Finish'}
      </button>
      <dialog ref={dialog} id="finish" aria-labelledby="finish-title">
        <div>
          <h2 id="finish-title">Finish the game day?</h2>
          <p>firedrill adds any note that you have typed, heals all faults and writes the report.</p>
          <div class="row">
            <button onClick={() => dialog.current!.close()}>Cancel</button>
            <button class="primary" onClick={() => void finish()}>
              Yes, finish
            </button>
          </div>
        </div>
      </dialog>
    </>
  )
}

export function Header(view: View): ComponentChild {
  const { state, isConnected, canAct, headline } = view
  const appUrl = state.drill?.interactive?.appUrl
  return (
    <header class={`card tinted ${headline.tone}`}>
      <div class="headline">
        <h1 id="headline" tabIndex={-1}>
          <span aria-live="polite">{headline.text}</span>
          {headline.duration}
        </h1>
        <p class="one-line" title={headline.detail}>
          {headline.detail}
        </p>
      </div>
      <div class="session">
        <p class="soft">
          <b>firedrill</b> · {state.world} · {state.label}
        </p>
        <div class="row">
          {canAct && appUrl && (
            <a href={appUrl} target="_blank" rel="noreferrer">
              Open the app
            </a>
          )}
          <span class="soft">{describeProgress(view)}</span>
          {canAct && <Finish {...view} />}
          {isConnected && state.drill?.hasReport && (
            <button class="primary" onClick={openReport}>
              Open the report
            </button>
          )}
        </div>
      </div>
      {state.warnings.map((warning) => (
        <p class="warning tinted doubt">{warning}</p>
      ))}
    </header>
  )
}
