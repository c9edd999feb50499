// Tracks the app of each region, and distinguishes a working app from one that is alive between two crashes.
import { patterns } from '#services/shared/reference/patterns/patterns.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type Settings, timings } from './settings.ts'
import type { AppHealth, State, Transition } from './state.ts'

export function standbysRunApp({ pattern }: Settings): boolean {
  return patterns[pattern].standby?.stopped.includes('app') !== true
}

/** Whether the app has been alive for long enough to rule out a crash loop. */
export function isAppStable(app: AppHealth | undefined, now: number): boolean {
  return (
    app?.isAlive === true && now - app.startedMs >= (app.isCrashLooping ? timings.crashLoopMs : timings.appStableMs)
  )
}

/** False if the app's state is unknown, or if the pattern stops it on purpose. */
export function isAppDead({ settings, apps }: State, region: Region): boolean {
  return standbysRunApp(settings) && apps[region]?.isAlive === false
}

export function recordAppProbe(transition: Transition, region: Region, isAlive: boolean): void {
  const { state, now } = transition
  if (state.apps[region]?.isAlive === isAlive) return
  const before = state.apps[region] ?? { isAlive, startedMs: -Infinity, failedMs: now, isCrashLooping: false }
  const change = isAlive
    ? { startedMs: now, isCrashLooping: now - before.startedMs < timings.crashLoopMs }
    : isAppStable(before, now) && { failedMs: now, isCrashLooping: false }
  transition.state = { ...state, apps: { ...state.apps, [region]: { ...before, ...change, isAlive } } }
}
