// Which region takes over, by the topology's `failover-region`. It never costs data: it orders only those that have the most WAL.
import type { Region } from '#protocol/sites.ts'
import { order } from './candidate.ts'
import { isFit } from './disks.ts'
import { agentSilenceMs } from './health.ts'
import { timings } from './settings.ts'
import type { Goal, State } from './state.ts'

function runsApp({ settings, local, controllers }: State, region: Region): boolean {
  return (region === settings.region ? local : controllers[region]?.heartbeat.local)?.app === true
}

/** Whether the policy has a say: nobody was asked for by name. */
function isByPolicy({ settings }: State, goal: Goal): goal is Extract<Goal, { kind: 'failover' }> {
  return goal.kind === 'failover' && goal.to === null && settings.successors.by !== 'most-wal'
}

/** All replicas, the first choice first. Without a policy that is this controller's own region: it needs no WAN. */
export function successors(state: State, goal: Goal): readonly Region[] {
  const { regions, region: own, successors: policy } = state.settings
  if (!isByPolicy(state, goal))
    return [...new Set([own, ...order(state.settings)])].filter((each) => regions.includes(each))
  const lateness = (region: Region): number =>
    region === goal.old ? 2 : Number(policy.by === 'capacity' && !runsApp(state, region))
  return policy.order.toSorted((left, right) => lateness(left) - lateness(right))
}

/** The best choice that is in sight and has its data: its promise is waited for a moment. Null: the policy has no say. */
export function awaitedSuccessor(state: State, goal: Goal, now: number): Region | null {
  if (!isByPolicy(state, goal)) return null
  const isAble = (region: Region): boolean =>
    region !== goal.old && agentSilenceMs(state, region, now) <= timings.reachableMs && isFit(state, region)
  return successors(state, goal).find(isAble) ?? null
}

/** Why it is `chosen`, to be put behind a reason; empty where the policy has no say. @param whyNot of a better choice */
export function policyWords(state: State, goal: Goal, chosen: Region, whyNot: (region: Region) => string): string {
  if (!isByPolicy(state, goal)) return ''
  const all = successors(state, goal)
  const better = all.slice(0, all.indexOf(chosen)).map((region) => `${region} ${whyNot(region)}`)
  const why = better.length === 0 ? 'it is the first choice' : better.join(', ')
  return `; failover-region is ${state.settings.successors.by} (${all.join(', ')}): ${why}`
}
