// Collects the logouts of the load clients after the load, and tests whether their logins would have expired anyway.
import { z } from 'zod'
import type { Observer } from '#extensions/observer.ts'
import { endedAgeMs, lastingAgeMs, Logouts } from '#judge/measure/logouts.ts'
import { judgePages } from '#judge/measure/pages/after-move.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { policy } from '#judge/policy.ts'
import { type ControlTry, controlTry, loginRetry, logoutList } from '#schema/load/logins.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Evidence } from '#schema/record/evidence.ts'
import type { RecordedLogout } from '#schema/record/logins.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { timedFaultIds } from '#schema/runbook/runbook-steps.ts'
import { pause } from '#util/wait.ts'
import { hasContainers, type RunningWorld } from '#world/running-world.ts'
import type { DrillScope } from '../drill-scope.ts'

const timeoutMs = 5000
/** A route sends up to five requests or logins. */
const routeTimeoutMs = 6 * timeoutMs
/** Of each fault, this many logouts with the same sign are tried again. A retry may be a write. */
const retriesPerSign = 2
/** The control outlives the login that it is compared with by this much, because apps round and jitter their limits. */
const margin = { factor: 1.1, ms: 2000 }
const noReply = z.object({})

/** Replaces old logins before a drill whose verdict can depend on them, because a control must become as old. */
export async function refreshLogins(world: RunningWorld, runbook: Runbook): Promise<void> {
  const isJudged = runbook.objectives.sessions !== undefined || timedFaultIds(runbook).length > 0
  if (!isJudged || !hasContainers(world) || world.topology.requests === undefined) return
  const body = { maxAgeMs: policy.minControlAgeMs, timeoutMs }
  const call = { method: 'POST', path: '/logins/refresh', body, reply: noReply, timeoutMs: routeTimeoutMs } as const
  // The old login remains if the app refuses a new one, as under a rate limit.
  await Promise.allSettled(runbook.load.from.map((area) => world.gateway.control(`client.${area}`, call)))
}

class LoginReader {
  readonly #scope: DrillScope
  /** The number by which its client knows each logout. */
  readonly #ids = new Map<RecordedLogout, number>()

  constructor(scope: DrillScope) {
    this.#scope = scope
  }

  async read(record: DrillRecord): Promise<Evidence> {
    const { world, runbook, run, collector } = this.#scope
    const isHttp = world.topology.requests !== undefined || record.operations.some(({ request }) => request)
    if (!isHttp) return {}
    const lists = await Promise.all(runbook.load.from.map((area) => this.#list(area)))
    if (lists.every((list) => list === null)) return {}
    const logouts = lists.flatMap((list) => list ?? []).toSorted((left, right) => left.atMs - right.atMs)
    const logins = { logouts, control: [] }
    // Send no further write or login to a real system, unless the user asks whether it keeps its sessions.
    if (!hasContainers(world) && runbook.objectives.sessions === undefined) return { logins }
    // The record of a long drill has only its latest part.
    const control = await this.#examine({
      ...record,
      faults: run.steps.faults,
      steps: run.steps.takenFor(record.dataSet),
      load: record.load && { ...record.load, fromNs: collector.loads[0].fromNs },
      evidence: { ...record.evidence, logins },
    })
    return { logins: { logouts, control } }
  }

  /** Null if the workload has no login, or if the client was lost with its region. */
  async #list(area: string): Promise<readonly RecordedLogout[] | null> {
    const { world, collector, originNs } = this.#scope
    const call = { method: 'GET', path: '/logouts', reply: logoutList, timeoutMs } as const
    const { logouts } = await world.gateway.control(`client.${area}`, call).catch(() => ({ logouts: null }))
    if (logouts === null) return null
    const nowMs = sinceMs(originNs, (await collector.clock.now()).atNs)
    const recent = logouts.filter(({ agoMs }) => agoMs <= nowMs)
    return recent.map(({ id, agoMs, ...facts }) => {
      const logout = { area, atMs: nowMs - agoMs, ...facts }
      this.#ids.set(logout, id)
      return logout
    })
  }

  /** Adds the retries to the record's logouts, and returns the attempts of the control. */
  async #examine(record: DrillRecord): Promise<readonly ControlTry[]> {
    const logouts = new Logouts(record)
    const isRequired = record.runbook.objectives.sessions !== undefined
    const comparisons = record.evidence.appState?.comparisons ?? []
    const hasLoggedOutPages = comparisons.some(({ pages }) => judgePages(pages, undefined).loggedOut.length > 0)
    const suspects = logouts.groups.flatMap((group) =>
      [...Map.groupBy(group.logouts, ({ sign }) => sign).values()]
        .flatMap((alike) => alike.filter((logout) => !logouts.isNormal(logout)).slice(0, retriesPerSign))
        .map((logout) => ({ logout, isForbidden: logouts.isForbidden(group) })),
    )
    if (hasLoggedOutPages) suspects.push(...logouts.ofPages.map((logout) => ({ logout, isForbidden: isRequired })))
    for (const { logout } of suspects) logout.retry = await this.#post('retry', logout, loginRetry)

    const isDecided = suspects.some(({ logout, isForbidden }) => isForbidden && logout.retry?.state === 'removed')
    const ended = suspects
      .filter(({ logout }) => logout.retry?.state === 'ended' && !logouts.isNormal(logout))
      .toSorted((left, right) => endedAgeMs(left.logout) - endedAgeMs(right.logout))
    const chosen = ended.find(({ isForbidden }) => isForbidden) ?? ended[0]
    if (isDecided || chosen === undefined) return []
    const { logout, isForbidden } = chosen
    const agesMs = isForbidden ? [endedAgeMs(logout), lastingAgeMs(logout)] : [endedAgeMs(logout)]
    const limitMs = isForbidden ? policy.maxControlAgeMs : policy.maxWarningControlAgeMs
    const withMargins = agesMs.map((ageMs) => Math.min(limitMs, ageMs * margin.factor + margin.ms))
    return this.#tryControl(logout, [...new Set(withMargins)])
  }

  /** The control is idle between its attempts, because an outage also keeps a session from being extended. */
  #tryControl(logout: RecordedLogout, agesMs: readonly number[]): Promise<readonly ControlTry[]> {
    const { progress, signal } = this.#scope
    return progress.step('Check whether a login expires without a fault', async (note) => {
      const tries: ControlTry[] = []
      if ((await this.#post('open-control', logout, noReply)) === undefined) return tries
      const openedMs = performance.now()
      for (const ageMs of agesMs) {
        note(`waiting until a new login is ${Math.round(ageMs / 1000)} s old`)
        await pause(Math.max(0, openedMs + ageMs - performance.now()), signal)
        const result = await this.#post('try-control', logout, controlTry)
        if (result !== undefined) tries.push(result)
        if (result?.state === 'ended') break
      }
      return tries
    })
  }

  /** Undefined after an error. The rule then reports that it could not decide. */
  #post<Reply>(route: string, logout: RecordedLogout, reply: z.ZodType<Reply>): Promise<Reply | undefined> {
    const body = { id: this.#ids.get(logout), timeoutMs }
    const call = { method: 'POST', path: `/logouts/${route}`, body, reply, timeoutMs: routeTimeoutMs } as const
    return this.#scope.world.gateway.control(`client.${logout.area}`, call).catch(() => undefined)
  }
}

export const loginObserver: Observer<DrillScope> = {
  start(scope) {
    if (scope.runbook.omittedRules?.['sessions'] !== undefined) return Promise.resolve(undefined)
    return Promise.resolve({ readLast: (record) => new LoginReader(scope).read(record) })
  },
}
