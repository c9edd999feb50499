// Views for the dashboard's header, faults, drill, timeline, watchdog and region sections.
import type { ComponentChild } from 'preact'
import type { LiveDrill } from '#schema/live-drill.ts'
import type { RegionState } from '#schema/stack-state.ts'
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
    <div class={`headline ${tone}`}>
      <p class="world">
        firedrill · <strong>{state.world}</strong>
        {` · ${state.label}`}
      </p>
      <h1 aria-live="polite">{text}</h1>
      <p class="detail">{detail}</p>
    </div>,
    <dl class="metrics large">
      {state.epoch === undefined ? null : metricView('epoch', String(state.epoch ?? '–'))}
      {metricView('per second', loads.length === 0 ? '–' : perSecond.toFixed(0))}
      {metricView('ok', formatRatio(successRatio), successRatio !== null && successRatio < 0.999)}
      {metricView(
        'last ack',
        sinceAckMs === null ? '–' : sinceAckMs < lateAckMs ? 'now' : `${formatSpan(sinceAckMs)} ago`,
        (sinceAckMs ?? 0) > lateAckMs * 2,
      )}
    </dl>,
    <p class={`connection ${connection}`} role="status">
      {connectionLabel(connection, reason, state.world)}
    </p>,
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
  return (
    <div class={bad ? 'bad' : undefined}>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  )
}

export interface FaultActions {
  readonly healing: ReadonlySet<string>
  heal(id: string): void
}

export function faultsView(state: DashboardState, nowMs: number, actions: FaultActions): readonly ComponentChild[] {
  const faults = Object.entries(state.faults).toSorted(([, left], [, right]) => right.sinceMs - left.sinceMs)
  const active = faults.filter(([, fault]) => fault.endedMs === null)
  return [
    <h2 id="faults-title" tabIndex={-1}>
      Faults <span class="count">{String(active.length)}</span>
    </h2>,
    faults.length === 0 ? (
      <p class="soft">No faults are active.</p>
    ) : (
      <ul class="faults">{faults.map(([id, fault]) => faultView(id, fault, nowMs, actions))}</ul>
    ),
  ]
}

function faultView(id: string, fault: FaultState, nowMs: number, actions: FaultActions): ComponentChild {
  const isHealing = actions.healing.has(id)
  let status = fault.untilMs > nowMs ? `${formatSpan(fault.untilMs - nowMs)} left` : 'expired'
  if (fault.healedMs !== null) status = `healed ${formatSpan(nowMs - fault.healedMs)} ago`
  else if (fault.endedMs !== null) status = `healing for ${formatSpan(nowMs - fault.endedMs)}`
  return (
    <li key={id} data-fault={id} class={fault.endedMs === null ? 'active' : 'healed'}>
      <div>
        <strong>{fault.kind}</strong>
        {` ${fault.target}`}
        <p class="soft">{`${status} · ${fault.drill}`}</p>
      </div>
      {fault.healedMs !== null ? null : (
        <button
          type="button"
          aria-disabled={isHealing ? 'true' : undefined}
          aria-label={`Heal ${fault.kind} of ${fault.target}`}
          onClick={() => actions.heal(id)}
        >
          {isHealing ? 'healing…' : 'Heal'}
        </button>
      )}
    </li>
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
  const title = (
    <h2 id="drill-title" tabIndex={-1}>
      Drill
    </h2>
  )
  const launching = launch !== null && (drill === null || Date.parse(drill.startedAt) < launch.sinceMs)
  const starts = launching && launch.ended === null
  const launchNotice =
    launch === null || !launching ? null : launch.ended === null ? (
      <p class="notice">{`${launch.runbook} is starting… ${formatSpan(nowMs - launch.sinceMs)}`}</p>
    ) : (
      <p
        class={launch.ended.exitCode === 0 ? 'notice' : 'notice bad'}
      >{`${launch.runbook} ${launch.ended.exitCode === 3 ? 'was refused' : 'has ended'} (exit code ${launch.ended.exitCode}): ${launch.ended.words}`}</p>
    )
  if (drill === null)
    return [
      title,
      launchNotice ?? (
        <p class="soft">
          {state.busyWith?.startsWith('run ') === true
            ? `${state.busyWith} is preparing the world`
            : 'No drill is running.'}
        </p>
      ),
      starts ? null : startButton(actions),
    ]
  const isOver = drill.state === 'ended' || !drill.isAlive
  return [
    title,
    launchNotice,
    <div class={`drill ${isOver ? 'over' : 'running'}`}>
      <p class="title">
        <strong>{drill.title}</strong>
        <span class="soft">{` ${drill.runbook}`}</span>
      </p>
      {verdictView(drill, nowMs, actions)}
    </div>,
    ...(drill.results ?? []).map(resultView),
    drill.approval === null || !drill.isAlive ? null : approvalView(drill.approval, actions),
    <ol class="steps">{drill.steps.map((step, index) => stepView(step, index, nowMs))}</ol>,
    isOver && !starts ? startButton(actions) : null,
  ]
}

function resultView({ name, firstWrite, restored, lost }: NonNullable<LiveDrill['results']>[number]): ComponentChild {
  const metrics = Object.entries({ 'RTO, first write': firstWrite, 'RTO, restored': restored, 'RPO, lost': lost })
  const reasons = new Set(metrics.flatMap(([, { why }]) => why ?? []))
  return (
    <div class="result" data-result={name}>
      <h3>{name}</h3>
      <dl class="metrics">{metrics.map(([label, { text }]) => metricView(label, text))}</dl>
      {[...reasons].map((why) => (
        <p class="soft">{why}</p>
      ))}
    </div>
  )
}

function startButton(actions: DrillActions): ComponentChild {
  return (
    <button type="button" key="start" onClick={() => actions.start()}>
      Start a drill
    </button>
  )
}

function verdictView(
  drill: NonNullable<DashboardState['drill']>,
  nowMs: number,
  actions: DrillActions,
): ComponentChild {
  const report = drill.hasReport ? (
    <button type="button" onClick={() => actions.openReport()}>
      Open the report
    </button>
  ) : null
  if (drill.verdict !== null)
    return (
      <p class={`verdict ${drill.verdict}`} data-verdict={drill.verdict}>
        <strong>{drill.verdict.toUpperCase()}</strong>
        {drill.interruption === null ? '' : ` ${drill.interruption}`} {report}
      </p>
    )
  if (drill.state === 'ended')
    return <p class="verdict unknown">{`ended without a verdict: ${drill.interruption ?? 'no reason given'}`}</p>
  if (!drill.isAlive)
    return <p class="verdict fail">{`the drill's process (${drill.pid}) has died; heal the world to clean up`}</p>
  const stateLabel = { running: 'running', 'rolling-back': 'rolling back', checking: 'checking results' }[drill.state]
  return <p class="soft">{`${stateLabel} for ${formatSpan(nowMs - Date.parse(drill.startedAt))}`}</p>
}

function approvalView(
  approval: { readonly id: string; readonly question: string },
  actions: DrillActions,
): ComponentChild {
  const button = (label: string, approved: boolean): ComponentChild => (
    <button
      type="button"
      class={approved ? 'primary' : undefined}
      id={approved ? 'approve' : 'decline'}
      aria-disabled={actions.answering ? 'true' : undefined}
      onClick={() => actions.answer(approval.id, approved)}
    >
      {label}
    </button>
  )
  return (
    <div key={approval.id} class="approval" role="group" aria-labelledby="question">
      <p class="soft">The drill is waiting for your confirmation</p>
      <p id="question" role="alert">
        {approval.question}
      </p>
      <div class="buttons">
        {button('Confirm', true)}
        {button('Decline', false)}
      </div>
    </div>
  )
}

function stepView(step: LiveDrill['steps'][number], index: number, nowMs: number): ComponentChild {
  const spanMs = step.startedMs === null ? null : (step.endedMs ?? nowMs) - step.startedMs
  return (
    <li key={String(index)} class={step.state} aria-current={step.state === 'running' ? 'step' : undefined}>
      <span class="mark" aria-hidden="true" />
      <span class="words">
        {step.title}
        {step.note === null ? null : <span class="soft">{` ${step.note}`}</span>}
      </span>
      <span class="soft time">
        {step.state === 'waiting' ? '' : step.state === 'skipped' || spanMs === null ? step.state : formatSpan(spanMs)}
      </span>
    </li>
  )
}

export function timelineView({ timeline, dataSets }: DashboardState): readonly ComponentChild[] {
  const namesDataSets = Object.keys(dataSets).length > 0
  const events = timeline.map(({ atNs, atMs, source, site, kind, dataSet, reason }) => (
    <li key={`${atNs} ${source} ${site} ${kind}`} class={source}>
      <time>{formatClock(atMs)}</time>
      <span class="who">{source === 'harness' ? site : `${source} ${site}`}</span>
      <span class="kind">{namesDataSets && dataSet !== undefined ? `${dataSet}: ${kind}` : kind}</span>
      <span class="reason">{reason}</span>
    </li>
  ))
  return [
    <h2 id="timeline-title">Timeline</h2>,
    events.length === 0 ? (
      <p class="soft">Nothing has happened yet.</p>
    ) : (
      <ol class="timeline" tabIndex={0} aria-labelledby="timeline-title">
        {events}
      </ol>
    ),
  ]
}

export function watchdogView(state: DashboardState): readonly ComponentChild[] {
  if (state.watchdog.length === 0) return []
  return [
    <h2 id="watchdog-title">Watchdog</h2>,
    <ul class="watchdog">
      {state.watchdog.map((line) => (
        <li>{line}</li>
      ))}
    </ul>,
  ]
}

export function dataSetsView({ dataSets }: DashboardState): readonly ComponentChild[] {
  const all = Object.entries(dataSets)
  if (all.length === 0) return []
  return [
    <h2 id="data-sets-title">Data sets</h2>,
    <div class="regions">
      {all.map(([name, { home, primary, epoch, state, takesWrites }]) => (
        <div key={name} data-set={name} data-primary={primary}>
          <h3>{name}</h3>
          <dl class="metrics">
            {metricView('primary', primary ?? 'none', primary === null)}
            {metricView('home', home)}
            {metricView('epoch', epoch === null ? '–' : `${epoch}${state === 'claimed' ? ', moving' : ''}`)}
            {metricView('writes', takesWrites ? 'accepted' : 'rejected', !takesWrites)}
          </dl>
        </div>
      ))}
    </div>,
    <p class="soft">{`The epoch in the header and the region details refer to ${all[0]?.[0]}.`}</p>,
  ]
}

export function regionsView(state: DashboardState): readonly ComponentChild[] {
  return [
    <h2 id="regions-title">Regions in detail</h2>,
    <div class="regions">
      {Object.entries(state.regions).map(([region, each]) => regionDetail(state, region, each))}
    </div>,
    ...[...state.hosts, state.summary].map((line) => <p class="soft">{line}</p>),
  ]
}

function regionDetail(state: DashboardState, region: string, each: RegionState): ComponentChild {
  return (
    <article key={region} class={`facts ${each.role}`}>
      <h3>
        {`Region ${region}`}
        <span class="soft">{` ${each.role}${region === state.home && state.commands.includes('failback') ? ', home' : ''}`}</span>
      </h3>
      <dl>{each.facts.map((fact) => metricView(...fact))}</dl>
      {each.warning === undefined ? null : <p class="suspects">{each.warning}</p>}
    </article>
  )
}
