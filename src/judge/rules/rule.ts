// The type of a rule, and the outcomes that it can return. `table.ts` lists the rules, and `apply.ts` applies them.
import { formatMeasuredCount, type MeasuredCount } from '#schema/journal/counts.ts'
import type { Failure } from '#schema/record/evidence.ts'
import type { Span } from '#schema/nanoseconds.ts'
import type { Impact, RuleKind, RuleStatus } from '#schema/journal/rules.ts'
import type { ClientOperation } from '../measure/history/operations.ts'
import type { Drill } from '../measure/measure.ts'
import type { Presentation } from './presentation.ts'

/** A cause other than the system under test. `excuses.ts` defines when each one explains a failure. */
export type Excuse = 'outside-fault' | 'stall' | 'cpu' | 'rate-limit' | 'host-loss'

/** One condition of a verdict. Its functions are pure; if one throws, the result is `unknown`. */
export interface Rule<Input = Drill> {
  /** The ID must stay stable, because scripts and users look up results by it. */
  readonly id: string
  readonly kind: RuleKind
  /** A sentence that states what holds if the rule passes. */
  readonly summary: string
  /** General advice, for `list rules` and the reference. No report prints it, because it may not fit the cause. */
  readonly remedy: string
  /** The causes that turn a failure into `unknown` if they explain all of its `misses`. */
  readonly excusedBy: readonly Excuse[]
  /**
   * Set if the rule does not judge the load's operations, so that its failure stays certain even if error pages were
   * miscounted.
   */
  readonly isIndependentOfLoad?: true
  /** Set if the rule also judges a case at rest, which has no load. */
  readonly appliesAtRest?: true
  /**
   * For a feature's rule, the ID of the core rule that follows it in a journal, and so in every report. By default, a
   * finding follows the core's findings, and any other rule precedes them.
   */
  readonly before?: string
  /**
   * What the rule shows to be intact after a case. Unless it passes, the runner repairs that before the next case.
   * `connections` are those of the apps, and `data` includes queued jobs.
   */
  readonly verifies?: 'connections' | 'data' | 'world'
  /** Set if no further case may start after this rule has ended one. */
  readonly endsDrill?: true
  readonly presentation?: Presentation
  /** The limit in words, such as `at most 10.00 s`; undefined if none is set. Only objectives have one. */
  target?(drill: Input): string | undefined
  /** The reason why the rule does not apply to a drill; null if it does. */
  notApplicable(drill: Input): string | null
  /** The worst outcome is the rule's result. List the more important of two equal ones first. */
  judge(drill: Input): Outcome | readonly Outcome[]
}

export interface Outcome {
  readonly status: RuleStatus
  /** The measured value, or the evidence. */
  readonly reason: string
  /** The incident, step or kind of anomaly that was judged, if the journal should list it separately. */
  readonly subject?: string
  /** The subject's own limit, if the rule has none. */
  readonly target?: string
  /** The periods in which the rule was violated. A failure without any is never excused. */
  readonly misses?: readonly Miss[]
  /** Names for a failure that are the same in every run. A case can accept them. */
  readonly defects?: readonly string[] | undefined
  /** Classifies the failure of an app in a failover. */
  readonly impacts?: readonly Impact[]
  /** Set if the reason is an outage that had not ended, instead of a duration. */
  readonly isOngoing?: boolean | undefined
  /** The number of misses that need no excuse, because the limit allows them. Default: 0. */
  readonly toleratedMisses?: number
  /** Set if more evidence could change the outcome. A running drill then waits, and judges again. */
  readonly pending?: Pending
  /** Set on a failure that no further evidence can change or explain. Unless it is excused, the drill stops waiting. */
  readonly isDecisive?: boolean
  /**
   * Set if a period of this length without a fault could decide the outcome. The runner then observes a fresh world.
   */
  readonly neededHealthyMs?: number | undefined
}

/** The parts of a drill that the runner can prolong: before the first fault, a `hold` with `until`, and the end of the load. */
export type Period = 'baseline' | 'fault' | 'recovery'

/** The evidence that a rule still needs. */
export interface Pending {
  readonly period: Period
  /** Shown while the drill waits, such as `waiting for up to 790 operations without an outage`. */
  readonly need: string
}

/** A period in which something went wrong, in ms since the drill's origin. */
export type Miss = Span &
  (
    | {
        /** A time limit was exceeded by `excessMs`. */
        readonly kind: 'delay'
        readonly excessMs: number
        /** The time from which the miss was certain, so that a later loss of a host cannot explain it. */
        readonly certainMs?: number
        /** Set if the delay is an outage, which lasts for as long as operations fail or are slow. */
        readonly outage?: { readonly isOngoing: boolean }
      }
    | {
        /** Too many operations failed or were slow. */
        readonly kind: 'operations'
        readonly operations: readonly ClientOperation[]
        /** Whether the rule would pass if only the `remaining` operations had failed or been slow. */
        readonly isTolerable: (remaining: readonly ClientOperation[]) => boolean
      }
    /** Service was down. */
    | { readonly kind: 'outage' }
    /** Something that slowness cannot cause, such as a crash or a lost write. */
    | { readonly kind: 'event' }
  )

export const pass = (reason: string): Outcome => ({ status: 'pass', reason })
export const fail = (reason: string, misses: readonly Miss[] = []): Outcome => ({ status: 'fail', reason, misses })
export const defect = (name: string, failure: Outcome): Outcome => ({ ...failure, defects: [name] })
export const unknown = (reason: string): Outcome => ({ status: 'unknown', reason })

/** The rule cannot decide yet. If the drill ends first, the result is `unknown`. */
export function pending(reason: string, period: Period = 'recovery'): Outcome {
  return provisional(unknown(reason), reason, period)
}

/** An outcome that stands if the drill ends now, although a longer wait would give a better measurement. */
export function provisional(outcome: Outcome, need: string, period: Period = 'recovery'): Outcome {
  return { ...outcome, pending: { period, need } }
}

/** The `notApplicable` of a rule that applies to every drill. */
export const alwaysApplies = (): null => null

/** The miss of a limit on the number of failed or slow operations. */
export function tooMany(operations: readonly ClientOperation[], allowed: number, span: Span): Miss {
  return { kind: 'operations', ...span, operations, isTolerable: (remaining) => remaining.length <= allowed }
}

/**
 * The miss for a wait that timed out. The real excess is unknown, so the whole wait counts as excess, and only an
 * overloaded machine can excuse it.
 */
export function timedOut({ fromMs, toMs }: Span): Miss {
  return { kind: 'delay', fromMs, toMs, excessMs: toMs - fromMs, certainMs: toMs }
}

export function eventAt(atMs: number): Miss {
  return { kind: 'event', fromMs: atMs, toMs: atMs }
}

/** Judges a count that must not exceed `max`. An unknown count fails if its lower bound does. */
export function atMost(max: number, counted: MeasuredCount, reason: string, misses?: readonly Miss[]): Outcome {
  if (counted.atLeast > max) return fail(reason, misses)
  return counted.count === null ? unknown(reason) : pass(reason)
}

/** @param description what was counted, in the plural */
export function noneOf(description: string, counted: MeasuredCount): Outcome {
  return atMost(0, counted, `the number of ${description} is ${formatMeasuredCount(counted)}`)
}

/** Converts a failure to an outcome. One that the testbed may have caused proves nothing about the system. */
export function outcomeOf({ reason, isSystemAtFault }: Failure, misses?: readonly Miss[]): Outcome {
  return isSystemAtFault ? fail(reason, misses) : unknown(reason)
}

/** Returns the problems, or a pass with `reason` if there are none. */
export function passUnless(problems: readonly Outcome[], reason: string): readonly Outcome[] {
  return problems.length > 0 ? problems : [pass(reason)]
}

interface Finding extends Pick<Rule, 'id' | 'summary' | 'remedy' | 'before' | 'presentation'> {
  readonly notApplicable?: Rule['notApplicable']
  /** Returns whole sentences, or null if there is nothing to report. */
  readonly find: (drill: Drill) => string | readonly string[] | null
}

/** A rule that can warn, but never affects the verdict. */
export function finding({ find, notApplicable = alwaysApplies, ...texts }: Finding): Rule {
  const judge = (drill: Drill) => {
    const warnings = [find(drill) ?? []].flat().map((reason) => ({ status: 'warning', reason }) as const)
    return passUnless(warnings, 'nothing to report')
  }
  return { ...texts, kind: 'finding', excusedBy: [], notApplicable, judge }
}
