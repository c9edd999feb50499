// Dashboard entry point: receives the live state and renders the page.
import { type ComponentChild, render } from 'preact'
import { situationOf } from '../model/situation.ts'
import type { DashboardState } from '../model/state.ts'
import { useActions } from './actions.ts'
import { post } from './api.ts'
import { connect } from './connection.ts'
import { Header } from './header.tsx'
import { Approval, Exercise, Faults, Outages, Panel, Results } from './panels.tsx'
import { Picture } from './picture.tsx'
import { Plots } from './plots.tsx'
import { Events, Steps } from './steps.tsx'
import { takeToken } from './token.ts'

const tickMs = 1000

let latest: DashboardState | null = null
/** The reason why no states arrive; null while they do. */
let disconnection: string | null = 'Connecting…'
/**
 * The page's current time. It stops while the page is disconnected, so that an outage's timer does not keep running.
 */
let nowMs = Date.now()

function Dashboard({ state }: { readonly state: DashboardState }): ComponentChild {
  const actions = useActions()
  const { drill } = state
  const isConnected = disconnection === null
  const canAct = isConnected && drill?.interactive?.isOpen === true && drill.isAlive
  const { headline, status } = situationOf(state, nowMs, disconnection)
  const view = { state, headline, status, nowMs, isConnected, canAct, actions }
  document.title = `${drill?.approval ? 'Waiting for you' : headline.text} · ${state.world} · firedrill`
  return (
    <>
      <a class="skip" href="#panels">
        Skip the picture
      </a>
      <Header {...view} />
      <main class={isConnected || drill?.verdict ? '' : 'stale'}>
        <div class="column">
          {state.hasContainers && <Picture {...view} />}
          <Plots {...view} />
        </div>
        <div class="column" id="panels" tabIndex={-1}>
          <Approval {...view} />
          {drill?.reveal && (
            <Panel id="reveal" title="The hidden fault">
              {drill.reveal}
            </Panel>
          )}
          <Results {...view} />
          {state.isBlind ? <Exercise {...view} /> : <Faults {...view} />}
          <Outages {...view} />
          <Steps {...view} />
          <Events {...view} />
        </div>
        {actions.problem !== '' && (
          <div class="problem row tinted bad">
            <p role="alert">{actions.problem}</p>
            <button onClick={actions.dismissProblem}>Dismiss</button>
          </div>
        )}
      </main>
    </>
  )
}

function refresh(): void {
  if (disconnection === null) nowMs = Date.now()
  const page =
    latest === null ? (
      <p class="card" role="alert">
        {disconnection}
      </p>
    ) : (
      <Dashboard state={latest} />
    )
  render(page, document.getElementById('page')!)
}

function showState(state: DashboardState): void {
  latest = state
  disconnection = null
  refresh()
}

function showDisconnection(reason: string): void {
  disconnection = reason
  refresh()
}

/** Ignores the second click of a double click. The first may open or close a menu, and move another button there. */
function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail > 1) event.stopPropagation()
}

addEventListener('click', ignoreSecondClick, { capture: true })
addEventListener('resize', refresh)
setInterval(refresh, tickMs)
// A browser does not load the page again if only the fragment of its URL changes.
addEventListener('hashchange', () => {
  if (takeToken()) location.reload()
})
takeToken()
if (new URLSearchParams(location.search).has('report'))
  post('/api/report-ticket').then(
    (url) => location.replace(url),
    (error: Error) => showDisconnection(error.message),
  )
else void connect(showState, showDisconnection)
