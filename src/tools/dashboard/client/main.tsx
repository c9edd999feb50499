// Dashboard entry point: receives the live state, renders it, and handles user actions.
import { render, type ComponentChild } from 'preact'
import type { DashboardState } from '../model/state.ts'
import { openDrillDialog, openFailbackDialog, openFailoverDialog, openInjectDialog } from './actions.ts'
import { sendAction, type ActionResult } from './api.ts'
import { loadView } from './load.tsx'
import { connect, type Connection } from './connection.ts'
import { byId } from './dom.ts'
import { mapView } from './map.tsx'
import { dataSetsView, drillView, faultsView, watchdogView, headerView, regionsView, timelineView } from './panels.tsx'
import { listenForShortcuts, openHelp, type Shortcut } from './shortcuts.tsx'
import { takeToken } from './token.ts'

const tickMs = 1000
const toastMs = 8000
/** Traffic dots move in steps, because a 60 fps CSS animation would take a third of a CPU core away from the drill. */
const flowStepMs = 250
/** A common multiple of the steps per dot gap on quiet (4) and busy (3) links, so that the animation loops smoothly. */
const flowSteps = 12

let state: DashboardState | null = null
let connection: Connection = 'connecting'
let connectionReason = ''
let answering = false
const healing = new Set<string>()
const narrow = matchMedia('(max-width: 719px)')

function refresh(): void {
  if (state === null) return
  const nowMs = Date.now()
  const sections = {
    header: headerView(state, connection, connectionReason, nowMs),
    actions: shortcuts().map(actionButton),
    map: state.isExternal ? [] : mapView(state, narrow.matches ? 'narrow' : 'wide'),
    'data-sets': dataSetsView(state),
    load: loadView(state),
    regions: state.isExternal ? [] : regionsView(state),
    drill:
      state.isExternal && state.drill === null
        ? []
        : drillView(state, nowMs, {
            answering,
            answer: (id, approved) => void answer(id, approved),
            start: startDrill,
            openReport: () => void openReport(),
          }),
    faults: faultsView(state, nowMs, { healing, heal: (id) => void heal(id) }),
    timeline: timelineView(state),
    watchdog: watchdogView(state),
  }
  for (const [id, nodes] of Object.entries(sections)) {
    byId(id).hidden = nodes.length === 0
    render(<>{nodes}</>, byId(id))
  }
  const { drill, headline, world } = state
  const mark = drill?.approval != null && drill.isAlive ? '? ' : headline.tone === 'trouble' ? '! ' : ''
  document.title = `${mark}${headline.text} · ${world} · firedrill`
}

function showConnection(next: Connection, reason: string): void {
  connection = next
  connectionReason = reason
  document.body.dataset['connection'] = next
  // The header normally shows the reason, but it is not rendered until the first state arrives.
  if (state === null) byId('refused').textContent = reason
  refresh()
}

let toastTimer: ReturnType<typeof setTimeout> | undefined

function showToast(result: ActionResult): void {
  clearTimeout(toastTimer)
  byId('toast').textContent = 'done' in result ? result.done : ''
  byId('refused').textContent =
    'done' in result ? '' : [result.refused, ...result.problems.map((each) => each.message)].join(': ')
  toastTimer = setTimeout(() => {
    byId('toast').textContent = ''
    byId('refused').textContent = ''
  }, toastMs)
}

const done = (message: string): void => showToast({ done: message })
const broken = (error: unknown): void => showToast({ refused: String(error), problems: [] })

function inject(): void {
  openInjectDialog(done).catch(broken)
}

function startDrill(): void {
  openDrillDialog(done).catch(broken)
}

function move(kind: 'failover' | 'failback'): void {
  const open = kind === 'failback' ? openFailbackDialog : openFailoverDialog
  if (state !== null) open(state, done)
}

async function heal(id: string): Promise<void> {
  if (healing.has(id)) return
  healing.add(id)
  refresh()
  const reply = await sendAction('DELETE', `/api/faults/${encodeURIComponent(id)}`)
  healing.delete(id)
  showToast(reply)
  refresh()
  // The Heal button is about to disappear, so move the keyboard focus to the section title.
  if ('done' in reply) byId('faults-title').focus()
}

async function openReport(): Promise<void> {
  const reply = await sendAction('POST', '/api/report-ticket')
  if ('done' in reply) window.open(reply.done, '_blank', 'noreferrer')
  else showToast(reply)
}

function healAll(): void {
  done('healing everything…')
  void sendAction('POST', '/api/heal').then(showToast)
}

async function answer(id: string, approved: boolean): Promise<void> {
  if (answering) return
  answering = true
  refresh()
  const reply = await sendAction('POST', '/api/approval', { id, approved })
  answering = false
  showToast(reply)
  refresh()
  if ('done' in reply) byId('drill-title').focus()
}

const allShortcuts: readonly Shortcut[] = [
  { key: 'd', description: 'start a drill', button: 'Start a drill', run: startDrill },
  { key: 'i', description: 'inject a fault', button: 'Inject a fault', run: inject },
  { key: 'h', description: 'heal everything', button: 'Heal everything', run: healAll },
  { key: 'f', description: 'fail over', button: 'Fail over', command: 'failover', run: () => move('failover') },
  { key: 'b', description: 'fail back home', button: 'Fail back', command: 'failback', run: () => move('failback') },
  { key: 'a', description: 'go to the pending approval', run: () => document.getElementById('approve')?.focus() },
  { key: 't', description: 'go to the timeline', run: () => document.querySelector<HTMLElement>('.timeline')?.focus() },
  { key: '?', description: 'show these keys', button: 'Keys', run: () => openHelp(shortcuts()) },
]

function shortcuts(): readonly Shortcut[] {
  if (state?.isExternal) return allShortcuts.filter(({ key, button }) => button === undefined || key === '?')
  return allShortcuts.filter(({ command }) => command === undefined || state?.commands.includes(command) === true)
}

function actionButton({ key, button, run }: Shortcut): ComponentChild {
  if (button === undefined) return null
  return (
    <button type="button" aria-keyshortcuts={key} onClick={run}>
      {button}
      <kbd aria-hidden="true">{key}</kbd>
    </button>
  )
}

listenForShortcuts(shortcuts)
narrow.addEventListener('change', refresh)
setInterval(refresh, tickMs)
setInterval(() => {
  byId('map').style.setProperty('--flow-step', String(Math.floor(Date.now() / flowStepMs) % flowSteps))
}, flowStepMs)
takeToken()
void connect((next) => {
  state = next
  showConnection('live', '')
}, showConnection)
