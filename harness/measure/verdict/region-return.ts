// Judges how long the clients that were cut off with their region stayed down after the heal.
import type { ObjectiveResult } from '#protocol/journal.ts'
import { regionReturnLimitMs } from '#protocol/runbook.ts'
import { formatMs } from '#protocol/values.ts'
import { evaluateTiming } from '../timing.ts'
import type { DrillMetrics } from '../uncertainty/uncertainty.ts'
import { combineEvaluations, formatTiming, notApplicable, unlessExcused } from './evaluate-objective.ts'

export function regionReturn({ context, returns, excuses }: DrillMetrics): readonly ObjectiveResult[] {
  const { objectives } = context.record.runbook
  const limitMs = regionReturnLimitMs(objectives)
  const evaluations = returns
    .filter(({ isUnawaited, afterHeal }) => !isUnawaited || afterHeal.lowMs > limitMs)
    .toSorted((left, right) => right.afterHeal.lowMs - left.afterHeal.lowMs)
    .map(({ area, faultId: id, healMs, afterHeal }) => {
      const time = afterHeal.ms === null ? `not back ${formatMs(afterHeal.lowMs)}` : formatTiming(afterHeal)
      const text = `${time} after the heal in ${area}`
      const outage = { fromMs: healMs, toMs: healMs + afterHeal.lowMs }
      const excuse = excuses.disturbedBy(outage) ?? excuses.starvation.excuse(outage, afterHeal.lowMs - limitMs)
      return unlessExcused({ id, status: evaluateTiming(afterHeal, limitMs), text, isExcused: false }, excuse)
    })
  const isStated = objectives['region-return'] !== undefined
  if (evaluations.length === 0 && !isStated) return []
  const target = `at most ${formatMs(limitMs)}${isStated ? '' : ' by default'}`
  const none = 'the drill did not wait for the clients after the heal'
  const result = combineEvaluations('region-return', target, evaluations, none)
  return [returns.length === 0 ? notApplicable('no region returned to the others')(result) : result]
}
