// Views for the dashboard's header, faults, drill, timeline, watchdog and region sections.
import { type ComponentChild, h } from 'preact'
import type { LiveDrill } from '#protocol/live-drill.ts'
import type { RegionState } from '#protocol/stack-state.ts'
import { formatClock, formatRatio, formatSpan } from '../model/format.ts'
import type { DashboardState, FaultState } from '../model/state.ts'
import type { Connection } from './connection.ts'

/** The age of the last acknowledged write is shown once it exceeds this. */
const lateAckMs = 1500

export function headerView(
  state: DashboardState,
  connection: Connection,
  reason: string,
  nowMs: number,
): readonly ComponentChild[] {
  const { tone, text, detail } = state.headline
  const loads = Object.values(state.areas).flatMap((each) => (each.load?.running === true ? [each.load] : []))
  const perSecond = loads.reduce((sum, each) => sum + each.perSecond, 0)
  const isUnknown = perSecond === 0 || loads.some((load) => load.perSecond > 0 && load.successShare === null)
  const successRatio = isUnknown
    ? null
    : loads.reduce((sum, each) => sum + (each.successShare ?? 0) * each.perSecond, 0) / perSecond
  const acked = loads.map((each) => each.ackedAtMs ?? 0).reduce((last, each) => Math.max(last, each), 0)
  const sinceAckMs = acked === 0 ? null : Math.max(0, nowMs - acked)
  return [
    h(
      'div',
      { class: `headline ${tone}` },
      h('p', { class: 'world' }, 'firedrill · ', h('strong', {}, state.world), ` · ${state.label}`),
      h('h1', { 'aria-live': 'polite' }, text),
      h('p', { class: 'detail' }, detail),
    ),
    h(
      'dl',
      { class: 'metrics large' },
      state.epoch === undefined ? null : metricView('epoch', String(state.epoch ?? '–')),
      metricView('per second', loads.length === 0 ? '–' : perSecond.toFixed(0)),
      metricView('ok', formatRatio(successRatio), successRatio !== null && successRatio < 0.999),
      metricView(
        'last ack',
        sinceAckMs === null ? '–' : sinceAckMs < lateAckMs ? 'now' : `${formatSpan(sinceAckMs)} ago`,
        (sinceAckMs ?? 0) > lateAckMs * 2,
      ),
    ),
    h('p', { class: `connection ${connection}`, role: 'status' }, connectionLabel(connection, reason, state.world)),
  ]
}

function connectionLabel(connection: Connection, reason: string, world: string): string {
  const labels: Readonly<Record<Connection, string>> = {
    connecting: 'connecting…',
    live: 'live',
    lost: 'connection lost, trying again',
    refused: `this page's token is no longer valid. Get a new URL with ./firedrill status --dashboard --world ${world}`,
    ended: reason,
  }
  return labels[connection]
}

export function metricView(name: string, value: string, bad = false): ComponentChild {
  return h('div', bad ? { class: 'bad' } : {}, h('dt', {}, name), h('dd', {}, value))
}

export interface FaultActions {
  readonly healing: ReadonlySet<string>
  heal(id: string): void
}

export function faultsView(state: DashboardState, nowMs: number, actions: FaultActions): readonly ComponentChild[] {
  const faults = Object.entries(state.faults).toSorted(([, left], [, right]) => right.sinceMs - left.sinceMs)
  const active = faults.filter(([, fault]) => fault.endedMs === null)
  return [
    h('h2', { id: 'faults-title', tabindex: '-1' }, 'Faults ', h('span', { class: 'count' }, String(active.length))),
    faults.length === 0
      ? h('p', { class: 'soft' }, 'No faults are active.')
      : h('ul', { class: 'faults' }, ...faults.map(([id, fault]) => faultView(id, fault, nowMs, actions))),
  ]
}

function faultView(id: string, fault: FaultState, nowMs: number, actions: FaultActions): ComponentChild {
  const isHealing = actions.healing.has(id)
  let status = fault.untilMs > nowMs ? `${formatSpan(fault.untilMs - nowMs)} left` : 'expired'
  if (fault.healedMs !== null) status = `healed ${formatSpan(nowMs - fault.healedMs)} ago`
  else if (fault.endedMs !== null) status = `healing for ${formatSpan(nowMs - fault.endedMs)}`
  return h(
    'li',
    { key: id, 'data-fault': id, class: fault.endedMs === null ? 'active' : 'healed' },
    h(
      'div',
      {},
      h('strong', {}, fault.kind),
      ` ${fault.target}`,
      h('p', { class: 'soft' }, `${status} · ${fault.drill}`),
    ),
    fault.healedMs !== null
      ? null
      : h(
          'button',
          {
            type: 'button',
            'aria-disabled': isHealing ? 'true' : null,
            'aria-label': `Heal ${fault.kind} of ${fault.target}`,
            onClick: () => actions.heal(id),
          },
          isHealing ? 'healing…' : 'Heal',
        ),
  )
}

export interface DrillActions {
  readonly answering: boolean
  answer(id: string, approved: boolean): void
  start(): void
  openReport(): void
}

export function drillView(state: DashboardState, nowMs: number, actions: DrillActions): readonly ComponentChild[] {
  const { drill, launch } = state
  const title = h('h2', { id: 'drill-title', tabindex: '-1' }, 'Drill')
  const launching = launch !== null && (drill === null || Date.parse(drill.startedAt) < launch.sinceMs)
  const starts = launching && launch.ended === null
  const launchNotice =
    launch === null || !launching
      ? null
      : launch.ended === null
        ? h('p', { class: 'notice' }, `${launch.runbook} is starting… ${formatSpan(nowMs - launch.sinceMs)}`)
        : h(
            'p',
            { class: launch.ended.exitCode === 0 ? 'notice' : 'notice bad' },
            `${launch.runbook} ${launch.ended.exitCode === 3 ? 'was refused' : 'has ended'} (exit code ${launch.ended.exitCode}): ${launch.ended.words}`,
          )
  if (drill === null)
    return [
      title,
      launchNotice ??
        h(
          'p',
          { class: 'soft' },
          state.busyWith?.startsWith('run ') === true
            ? `${state.busyWith} is preparing the world`
            : 'No drill is running.',
        ),
      starts ? null : startButton(actions),
    ]
  const isOver = drill.state === 'ended' || !drill.isAlive
  return [
    title,
    launchNotice,
    h(
      'div',
      { class: `drill ${isOver ? 'over' : 'running'}` },
      h('p', { class: 'title' }, h('strong', {}, drill.title), h('span', { class: 'soft' }, ` ${drill.runbook}`)),
      verdictView(drill, nowMs, actions),
    ),
    ...(drill.results ?? []).map(resultView),
    drill.approval === null || !drill.isAlive ? null : approvalView(drill.approval, actions),
    h('ol', { class: 'steps' }, ...drill.steps.map((step, index) => stepView(step, index, nowMs))),
    isOver && !starts ? startButton(actions) : null,
  ]
}

function resultView({ name, firstWrite, restored, lost }: NonNullable<LiveDrill['results']>[number]): ComponentChild {
  const metrics = Object.entries({ 'RTO, first write': firstWrite, 'RTO, restored': restored, 'RPO, lost': lost })
  const reasons = new Set(metrics.flatMap(([, { why }]) => why ?? []))
  return h(
    'div',
    { class: 'result', 'data-result': name },
    h('h3', {}, name),
    h('dl', { class: 'metrics' }, ...metrics.map(([label, { text }]) => metricView(label, text))),
    ...[...reasons].map((why) => h('p', { class: 'soft' }, why)),
  )
}

function startButton(actions: DrillActions): ComponentChild {
  return h('button', { type: 'button', key: 'start', onClick: () => actions.start() }, 'Start a drill')
}

function verdictView(
  drill: NonNullable<DashboardState['drill']>,
  nowMs: number,
  actions: DrillActions,
): ComponentChild {
  const report = drill.hasReport
    ? h('button', { type: 'button', onClick: () => actions.openReport() }, 'Open the report')
    : null
  if (drill.verdict !== null)
    return h(
      'p',
      { class: `verdict ${drill.verdict}`, 'data-verdict': drill.verdict },
      h('strong', {}, drill.verdict.toUpperCase()),
      drill.interruption === null ? '' : ` ${drill.interruption}`,
      ' ',
      report,
    )
  if (drill.state === 'ended')
    return h('p', { class: 'verdict unknown' }, `ended without a verdict: ${drill.interruption ?? 'no reason given'}`)
  if (!drill.isAlive)
    return h('p', { class: 'verdict fail' }, `the drill's process (${drill.pid}) has died; heal the world to clean up`)
  const stateLabel = { running: 'running', 'rolling-back': 'rolling back', checking: 'checking results' }[drill.state]
  return h('p', { class: 'soft' }, `${stateLabel} for ${formatSpan(nowMs - Date.parse(drill.startedAt))}`)
}

function approvalView(
  approval: { readonly id: string; readonly question: string },
  actions: DrillActions,
): ComponentChild {
  const button = (label: string, approved: boolean): ComponentChild =>
    h(
      'button',
      {
        type: 'button',
        class: approved ? 'primary' : null,
        id: approved ? 'approve' : 'decline',
        'aria-disabled': actions.answering ? 'true' : null,
        onClick: () => actions.answer(approval.id, approved),
      },
      label,
    )
  return h(
    'div',
    { key: approval.id, class: 'approval', role: 'group', 'aria-labelledby': 'question' },
    h('p', { class: 'soft' }, 'The drill is waiting for your confirmation'),
    h('p', { id: 'question', role: 'alert' }, approval.question),
    h('div', { class: 'buttons' }, button('Confirm', true), button('Decline', false)),
  )
}

function stepView(step: LiveDrill['steps'][number], index: number, nowMs: number): ComponentChild {
  const spanMs = step.startedMs === null ? null : (step.endedMs ?? nowMs) - step.startedMs
  return h(
    'li',
    { key: String(index), class: step.state, 'aria-current': step.state === 'running' ? 'step' : null },
    h('span', { class: 'mark', 'aria-hidden': 'true' }),
    h(
      'span',
      { class: 'words' },
      step.title,
      step.note === null ? null : h('span', { class: 'soft' }, ` ${step.note}`),
    ),
    h(
      'span',
      { class: 'soft time' },
      step.state === 'waiting' ? '' : step.state === 'skipped' || spanMs === null ? step.state : formatSpan(spanMs),
    ),
  )
}

export function timelineView({ timeline, dataSets }: DashboardState): readonly ComponentChild[] {
  const namesDataSets = Object.keys(dataSets).length > 0
  const events = timeline.map(({ atNs, atMs, source, site, kind, dataSet, reason }) =>
    h(
      'li',
      { key: `${atNs} ${source} ${site} ${kind}`, class: source },
      h('time', {}, formatClock(atMs)),
      h('span', { class: 'who' }, source === 'harness' ? site : `${source} ${site}`),
      h('span', { class: 'kind' }, namesDataSets && dataSet !== undefined ? `${dataSet}: ${kind}` : kind),
      h('span', { class: 'reason' }, reason),
    ),
  )
  return [
    h('h2', { id: 'timeline-title' }, 'Timeline'),
    events.length === 0
      ? h('p', { class: 'soft' }, 'Nothing has happened yet.')
      : h('ol', { class: 'timeline', tabindex: '0', 'aria-labelledby': 'timeline-title' }, events),
  ]
}

export function watchdogView(state: DashboardState): readonly ComponentChild[] {
  if (state.watchdog.length === 0) return []
  return [
    h('h2', { id: 'watchdog-title' }, 'Watchdog'),
    h('ul', { class: 'watchdog' }, ...state.watchdog.map((line) => h('li', {}, line))),
  ]
}

export function dataSetsView({ dataSets }: DashboardState): readonly ComponentChild[] {
  const all = Object.entries(dataSets)
  if (all.length === 0) return []
  return [
    h('h2', { id: 'data-sets-title' }, 'Data sets'),
    h(
      'div',
      { class: 'regions' },
      ...all.map(([name, { home, primary, epoch, state, takesWrites }]) =>
        h(
          'div',
          { key: name, 'data-set': name, 'data-primary': primary },
          h('h3', {}, name),
          h(
            'dl',
            { class: 'metrics' },
            metricView('primary', primary ?? 'none', primary === null),
            metricView('home', home),
            metricView('epoch', epoch === null ? '–' : `${epoch}${state === 'claimed' ? ', moving' : ''}`),
            metricView('writes', takesWrites ? 'accepted' : 'rejected', !takesWrites),
          ),
        ),
      ),
    ),
    h('p', { class: 'soft' }, `The epoch in the header and the region details refer to ${all[0]?.[0]}.`),
  ]
}

export function regionsView(state: DashboardState): readonly ComponentChild[] {
  return [
    h('h2', { id: 'regions-title' }, 'Regions in detail'),
    h(
      'div',
      { class: 'regions' },
      ...Object.entries(state.regions).map(([region, each]) => regionDetail(state, region, each)),
    ),
    ...[...state.hosts, state.summary].map((line) => h('p', { class: 'soft' }, line)),
  ]
}

function regionDetail(state: DashboardState, region: string, each: RegionState): ComponentChild {
  return h(
    'article',
    { key: region, class: `facts ${each.role}` },
    h(
      'h3',
      {},
      `Region ${region}`,
      h(
        'span',
        { class: 'soft' },
        ` ${each.role}${region === state.home && state.commands.includes('failback') ? ', home' : ''}`,
      ),
    ),
    h('dl', {}, ...each.facts.map((fact) => metricView(...fact))),
    each.warning === undefined ? null : h('p', { class: 'suspects' }, each.warning),
  )
}
