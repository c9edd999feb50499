// A drill is measured separately for each data set. The journal of the first data set also holds the combined result.
import { type Check, exitCodes, findingKinds, type Journal } from '#protocol/journal.ts'
import { verdictOf } from './evaluate-objective.ts'

function checkOf({ dataSet, verdict, objectives, checks }: Journal): Check {
  const missed = objectives.filter(({ status }) => status !== 'met')
  const failed = checks.filter(({ status }) => status !== 'pass')
  const problems = [
    ...missed.map(({ name, target, measured }) => `${name}: ${measured} (${target})`),
    ...failed.map(({ name, reason }) => `${name}: ${reason}`),
  ]
  const reason = verdict === 'pass' ? 'all objectives were met and all checks passed' : problems.join('; ')
  return { name: `data set ${dataSet}`, kind: 'liveness', status: verdict, reason }
}

/** Extends the journal of the first data set with the results of the others and the worst verdict. */
export function withDataSets(own: Journal, others: readonly Journal[]): Journal {
  if (others.length === 0) return own
  const checks = [...own.checks, ...others.map(checkOf)]
  const verdict = verdictOf(own.objectives, checks)
  // Findings about the runbook or the world are the same for every data set.
  const findings = others.flatMap((other) =>
    other.findings
      .filter(({ kind }) => !['reused-world', 'not-covered'].includes(kind))
      .map(({ kind, message }) => ({ kind, message: `Data set ${other.dataSet}: ${message}` })),
  )
  return {
    ...own,
    findings: [...own.findings, ...findings].toSorted(
      (left, right) => findingKinds.indexOf(left.kind) - findingKinds.indexOf(right.kind),
    ),
    verdict,
    exitCode: exitCodes[verdict],
    checks,
    dataSets: Object.fromEntries([own, ...others].map((journal) => [journal.dataSet, journal])),
  }
}
