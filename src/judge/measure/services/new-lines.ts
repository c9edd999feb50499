// Finds the kinds of line that a service keeps logging after a fault, but not while it is healthy. Such a line is a
// symptom in any language. Its level and its words decide only whether the service fails, or the user must read it.
import { levelOf } from '#schema/record/log-template.ts'
import type { ObservedService } from '#schema/record/service-recovery.ts'
import { policy } from '../../policy.ts'
import { totalOf } from './dependencies.ts'
import { hasErrorLevel, messageOfLine } from './error-lines.ts'
import { countLines, isAccepted, kindsOf, type LogKind, searchIn, templatesOf } from './log-kinds.ts'
import { type Assessment, assessRecurrence, type Scene, type Symptom } from './symptom.ts'

export interface RepeatedLine extends Symptom {
  /** The message, which is untrusted text. */
  readonly text: string
  readonly isError: boolean
  /** The number of lines since the first fault. */
  readonly count: number
  readonly firstMs: number
}

interface Suspect extends LogKind {
  readonly assessment: Assessment
}

const wayOut = 'read the line, and list it under accept.errors if it is harmless'

/** The services with the same work or the same program. A line that is tied to a role moves among them in a failover. */
function counterpartsOf(
  { name, copyOf = name }: ObservedService,
  services: readonly ObservedService[],
  { map }: Scene,
) {
  return services.filter((other) => map.peersOf(name).includes(other.name) || (other.copyOf ?? other.name) === copyOf)
}

/** The kinds that the healthy period lacks, and that have not ended in time, with their lines since the first fault. */
function findSuspects(service: ObservedService, scene: Scene): readonly Suspect[] {
  const { services, observed, disturbed, freshWorld } = scene
  const inCounterparts = searchIn(counterpartsOf(service, services, scene))
  const fresh = counterpartsOf(service, freshWorld?.services ?? [], scene)
  const isComparable = fresh.length > 0 && fresh.every(({ log }) => log !== null)
  const inFreshWorld = searchIn(fresh)
  return kindsOf(templatesOf(service)).flatMap((kind) => {
    const earlier = inCounterparts(kind).filter(([atMs]) => atMs < disturbed.fromMs)
    const bursts = kind.bursts.filter(([atMs]) => atMs >= disturbed.fromMs)
    const series = {
      timesMs: [...earlier, ...bursts].map(([atMs]) => atMs),
      // Only the time under load counts as the healthy period, because a line may occur only under load.
      healthyFromMs: observed.fromMs,
      isInFreshWorld: isComparable
        ? inFreshWorld(kind).some(([atMs]) => atMs >= freshWorld!.observed.fromMs)
        : undefined,
    }
    const assessment = assessRecurrence(series, scene)
    return assessment === null ? [] : { ...kind, bursts, assessment }
  })
}

/** The services that a permanent fault took, and that this service was still trying to reach afterwards. */
function missedBy({ name }: ObservedService, { services, map, disturbed, observed }: Scene): readonly string[] {
  const afterwards = { fromMs: disturbed.toMs + policy.windowMs, toMs: observed.toMs }
  const isCalled = (callee: string): boolean =>
    (['connections', 'messages'] as const).some(
      (counter) => totalOf(map.between([name], [callee]), counter, afterwards) > 0,
    )
  return services
    .filter(({ isLost }) => isLost)
    .map((lost) => lost.name)
    .filter(isCalled)
}

/** Whether the latest lines of two kinds were logged together, as a stack frame is with its error. */
function accompanies(kind: LogKind, other: LogKind): boolean {
  const latest = ({ bursts }: LogKind) => bursts.slice(-policy.minRounds).map(([atMs]) => atMs)
  return latest(kind).every((atMs) =>
    latest(other).some((otherMs) => Math.abs(otherMs - atMs) <= policy.logClockErrorMs),
  )
}

export function findRepeatedLines(service: ObservedService, scene: Scene): readonly RepeatedLine[] {
  const isStore = scene.map.isStore(service.name)
  const missed = missedBy(service, scene)

  function isHarmless(kind: LogKind): boolean {
    const namesMissed = kind.text.split(/[^\w-]+/).some((word) => missed.includes(word))
    if (namesMissed || isAccepted(kind, scene.accept)) return true
    // The requests verify a store's work, so its own level is believed. It warns for as long as it misses a member.
    const isRoutine = missed.length > 0 || (levelOf(kind.text) !== '' && !kind.isError)
    return isStore && isRoutine && !hasErrorLevel(kind.text)
  }

  function judge({ assessment, isError }: Suspect): Assessment {
    if (assessment.state !== 'failed' || (isError && missed.length === 0)) return assessment
    const reason = isError ? `it may only be missing ${missed.join(', ')}` : 'nothing marks it as an error'
    return { ...assessment, state: 'lasting', doubt: `${reason}; ${wayOut}` }
  }

  const suspects = findSuspects(service, scene)
  const harmless = suspects.filter(isHarmless)
  return suspects
    .filter((kind) => !harmless.includes(kind))
    .filter((kind) => kind.isError || !harmless.some((other) => accompanies(kind, other)))
    .map((kind) => ({
      ...judge(kind),
      service: service.name,
      text: messageOfLine(kind.text),
      isError: kind.isError,
      count: countLines(kind.bursts),
      firstMs: kind.bursts[0]![0],
    }))
}
