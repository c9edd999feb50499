// The subjects of `compare patterns` and `advise`: this stack's patterns, and the multi-writer stack.
import type { Pattern } from '#protocol/reference/patterns/pattern.ts'
import { patternNames, patterns } from '#protocol/reference/patterns/patterns.ts'

/** The name under which the stack is registered. It is reached only through the `Stack` interface. */
export const multiWriter = 'multi-writer'

export const comparedNames = [...patternNames, multiWriter] as const
export type ComparedName = (typeof comparedNames)[number]

export const compared: Readonly<Record<ComparedName, Omit<Pattern, 'summary'>>> = {
  ...patterns,
  [multiWriter]: { level: 4, quoted: { rto: 'about 0', rpo: 'seconds' }, standby: null },
}

/** Qualifications that must accompany a pattern's results, because the region-loss drill does not reveal them. */
export function caveatsOf(name: ComparedName): readonly string[] {
  if (name !== multiWriter) return []
  return [
    'In multi-writer, concurrent writes conflict, and last-writer-wins discards updates. See ./firedrill compare strategies.',
    'Its RPO is measured after the lost region returns. If the region never returns, its unreplicated writes are lost.',
    'It runs a simpler app, without etcd or controllers, so its cost is only roughly comparable.',
  ]
}
