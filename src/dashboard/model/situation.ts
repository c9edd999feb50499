// The headline, the status line and the menus. They are functions of the same state, so that they cannot disagree.
import type { Offer } from '#schema/world/interactive-drill.ts'
import { formatSpan } from './format.ts'
import type { ClientsState, DashboardState } from './state.ts'

export interface Headline {
  readonly tone: 'good' | 'doubt' | 'bad' | 'plain'
  readonly text: string
  /** A suffix such as ` for 7 s`. It is separate, so that a screen reader does not announce every second. */
  readonly duration?: string
  readonly detail: string
}

/** The texts above and below the picture. */
export interface Status {
  readonly title: string
  readonly detail: string
}

export interface Situation {
  readonly headline: Headline
  /** Null if the stack has no summary. */
  readonly status: Status | null
}

const conditions = {
  idle: { tone: 'plain', text: 'No load' },
  unknown: { tone: 'plain', text: 'No data from the clients' },
  serving: { tone: 'good', text: 'Serving' },
  recovering: { tone: 'doubt', text: 'Recovering' },
  slow: { tone: 'doubt', text: 'Slow' },
  'partly-down': { tone: 'bad', text: 'Partly down' },
  down: { tone: 'bad', text: 'Down' },
} as const

const clientTroubles: Readonly<Partial<Record<ClientsState['condition'], string>>> = {
  unknown: 'the clients report no data',
  recovering: 'requests are recovering',
  slow: 'requests are slow',
  'partly-down': 'some requests fail',
  down: 'all requests fail',
}

const verdictTones = { pass: 'good', fail: 'bad', unknown: 'doubt' } as const

function describeClients({ condition, sinceMs, detail }: ClientsState, nowMs: number): Headline {
  const headline = { ...conditions[condition], detail }
  if (sinceMs === null || condition === 'recovering') return headline
  return { ...headline, duration: ` for ${formatSpan(Math.max(1000, nowMs - sinceMs))}` }
}

/** Describes the clients while there is load, and otherwise the drill. */
function headlineOf({ clients, drill, busyWith }: DashboardState, nowMs: number): Headline {
  if (busyWith?.split(' ')[0] === 'down') return { tone: 'plain', text: 'Removing the world', detail: 'firedrill down' }
  if (clients.condition !== 'idle' && drill?.state !== 'ended') return describeClients(clients, nowMs)
  if (busyWith !== null && !drill?.isAlive) return { tone: 'plain', text: 'Preparing', detail: `firedrill ${busyWith}` }
  if (drill === null) return { ...conditions.idle, detail: 'No drill is running.' }
  const { verdict, state, isAlive } = drill
  const detail = drill.interruption ?? drill.title
  if (drill.hasWeaknesses) return { tone: 'doubt', text: 'WARN', detail: 'The drill has found weaknesses.' }
  if (verdict !== null) return { tone: verdictTones[verdict], text: verdict.toUpperCase(), detail }
  if (state === 'ended') return { tone: 'doubt', text: 'Ended without a verdict', detail }
  if (!isAlive) return { tone: 'doubt', text: 'The drill was killed', detail: 'The watchdog heals its faults.' }
  return { tone: 'plain', text: state === 'running' ? 'Starting the load' : 'Checking the results', detail }
}

function describePrimaries({ regions }: DashboardState): string {
  const names = regions.filter(({ role }) => role === 'primary').map(({ name }) => name)
  if (names.length === 0) return 'No region is primary'
  const list = new Intl.ListFormat('en-GB').format(names)
  return names.length === 1 ? `Region ${list} is primary` : `Regions ${list} are primary`
}

/** Corrects the stack's own summary, which knows nothing of the clients, the faults and the traffic steering. */
function statusOf(state: DashboardState): Status | null {
  const { stack, clients, regions, faults, drill } = state
  if (stack === null) return null
  const troubles: string[] = []
  const clientTrouble = clientTroubles[clients.condition]
  if (clientTrouble !== undefined && drill?.isAlive && drill.state === 'running') troubles.push(clientTrouble)
  for (const { id, failure, isDrained } of regions) {
    if (failure === 'cut off') troubles.push(`${id} is cut off`)
    if (isDrained === true) troubles.push(`${id} is drained`)
  }
  if (stack.tone !== 'calm') troubles.push(stack.detail)
  else troubles.push(...faults.filter((fault) => fault.state !== 'healed').map(({ title }) => title))
  // The surviving controllers keep naming the last primary, even if it has no power.
  const mayBeOutdated = stack.tone !== 'moving' && regions.some(({ failure }) => failure === 'down')
  return {
    title: mayBeOutdated ? describePrimaries(state) : stack.text,
    detail: troubles.filter((trouble) => trouble !== '').join(' · ') || stack.detail,
  }
}

/** @param disconnection the reason why no states arrive; null while they do */
export function situationOf(state: DashboardState, nowMs: number, disconnection: string | null): Situation {
  if (disconnection === null) return { headline: headlineOf(state, nowMs), status: statusOf(state) }
  const status = { title: 'Last known state', detail: disconnection }
  // A verdict stays true after its world has been removed, but the command that removed it has ended.
  if (state.drill?.verdict) return { headline: headlineOf({ ...state, busyWith: null }, nowMs), status }
  return { headline: { tone: 'plain', text: 'Disconnected', detail: disconnection }, status: { ...status, detail: '' } }
}

/** Whether a step in the menu of a service, link or region can work in this state. */
export function isPossible({ regions, services }: DashboardState, subject: string, { step }: Offer): boolean {
  const service = services.find(({ id }) => id === subject)
  const region = regions.find(({ id, name }) => id === subject || name === service?.region)
  if (region === undefined) return true
  const { failure, isDrained, isOnlyPrimary } = region
  // Each command in the menu of a region moves the primary to that region.
  if ('action' in step) return failure === null && !isOnlyPrimary
  if ('drain' in step) return isDrained !== true
  if ('undrain' in step) return isDrained !== false
  if (failure === 'cut off') return step.fault?.kind !== 'partition'
  return failure === null
}
