// Describes where a drill's limits came from, and which stated limits did not apply.
import type { ObjectiveSource } from '#schema/runbook/objective-source.ts'
import type { Fact } from './content.ts'

/** One line for each source, such as `rto, rpo from firedrill.yaml`. */
export function describeAppliedSources(sources: readonly ObjectiveSource[] = []): readonly string[] {
  const applied = sources.filter(({ status }) => status === 'applied')
  return [...Map.groupBy(applied, ({ source }) => source)].map(
    ([source, limits]) => `${limits.map(({ name }) => name).join(', ')} from ${source}`,
  )
}

export function unappliedFacts(sources: readonly ObjectiveSource[] = []): readonly Fact[] {
  return sources.flatMap(({ name, limit, source, status, reason }): Fact[] => {
    if (status === 'applied') return []
    const stated = `The limit of ${limit} for ${name} from ${source}`
    if (status === 'not-applicable')
      return [{ label: 'not applicable', text: `${stated} does not apply: ${reason}.`, level: 'warning' }]
    const winner = sources.find((other) => other.name === name && other.status === 'applied')
    const outcome = winner === undefined ? 'removed by --set' : `replaced by ${winner.limit}`
    return [{ label: 'overridden', text: `${stated} was ${outcome}.`, level: 'warning' }]
  })
}

export function describeUnapplied(sources: readonly ObjectiveSource[] | undefined): readonly string[] {
  return unappliedFacts(sources).map(({ text }) => text)
}

export function objectiveSourceFacts(sources: readonly ObjectiveSource[] | undefined): readonly Fact[] {
  const applied = describeAppliedSources(sources).map((source) => ({
    label: 'Limits',
    text: `The drill took its limits for ${source}.`,
  }))
  return [...applied, ...unappliedFacts(sources)]
}
