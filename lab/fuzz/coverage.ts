// Coverage of a fuzzing session: how often each fault kind ran, and which kinds overlapped each other or an operator command.
import { fuzzedKinds, type FuzzedKind } from './faults.ts'
import { renderTable } from '#report/distribution.ts'
import type { FuzzSchedule, PlannedFault } from './schedule.ts'

/** Approximate duration of a switchover. */
const commandDurationMs = 1000

export interface Coverage {
  readonly generated: Readonly<Record<FuzzedKind, number>>
  /** Number of overlaps for each pair of fault kinds, keyed by `kind + kind` in `fuzzedKinds` order. */
  readonly overlaps: ReadonlyMap<string, number>
  /** Number of operator commands issued during or just before a fault of each kind. */
  readonly withCommand: Readonly<Record<FuzzedKind, number>>
}

function overlap(one: PlannedFault, other: PlannedFault): boolean {
  return one.fromMs <= other.toMs && other.fromMs <= one.toMs
}

function pairName(one: FuzzedKind, other: FuzzedKind): string {
  return [one, other].toSorted((left, right) => fuzzedKinds.indexOf(left) - fuzzedKinds.indexOf(right)).join(' + ')
}

function zero(): Record<FuzzedKind, number> {
  return Object.fromEntries(fuzzedKinds.map((kind) => [kind, 0])) as Record<FuzzedKind, number>
}

export function coverageOf(schedules: readonly FuzzSchedule[]): Coverage {
  const generated = zero()
  const withCommand = zero()
  const overlaps = new Map<string, number>()
  for (const { faults, commands } of schedules)
    for (const [index, fault] of faults.entries()) {
      const { kind } = fault.spec
      generated[kind] += 1
      withCommand[kind] += commands.filter(
        ({ atMs }) => atMs + commandDurationMs >= fault.fromMs && atMs <= fault.toMs,
      ).length
      for (const other of faults.slice(index + 1)) {
        if (!overlap(fault, other)) continue
        const name = pairName(kind, other.spec.kind)
        overlaps.set(name, (overlaps.get(name) ?? 0) + 1)
      }
    }
  return { generated, overlaps, withCommand }
}

/** Renders one row per fault kind: its count, its overlaps with commands, and its overlaps with each kind. */
export function renderCoverage({ generated, overlaps, withCommand }: Coverage): string {
  const pairs = (fuzzedKinds.length * (fuzzedKinds.length + 1)) / 2
  const rows = fuzzedKinds.map((kind) => [
    kind,
    String(generated[kind]),
    String(withCommand[kind]),
    ...fuzzedKinds.map((other) => String(overlaps.get(pairName(kind, other)) ?? 0)),
  ])
  return [
    renderTable([['fault', 'generated', 'with a command', ...fuzzedKinds.map((kind) => `+ ${kind}`)], ...rows]),
    `${overlaps.size} of ${pairs} pairs of kinds overlapped`,
  ].join('\n')
}
