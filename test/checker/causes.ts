// Finds the start of each incident (consecutive faults or an operator command) and the ends of its observation periods.
import { nanoseconds, type DrillFiles, type RecordedFault, type RecordFile } from './files.ts'

export interface Cause {
  readonly cause: 'fault' | 'outside' | 'switchover' | 'failover' | 'failback'
  readonly t0Ns: string
  readonly t0: number
}

type Step = RecordFile['runbook']['method'][number]

/** Returns each sequential list of steps: the method and every parallel branch. */
function branchesOf(method: readonly Step[]): readonly (readonly Step[])[] {
  const inner = method.flatMap((step) => step.parallel ?? [])
  return [method, ...inner.map((branch) => ('length' in branch ? branch : [branch]))]
}

/** Groups consecutive faults. A fault that is not in the method forms its own group. */
function faultGroups(record: RecordFile): readonly (readonly RecordedFault[])[] {
  const open = new Map(record.faults.map((fault) => [fault.id, fault]))
  const rows: RecordedFault[][] = []
  for (const branch of branchesOf(record.runbook.method)) {
    let row: RecordedFault[] = []
    rows.push(row)
    for (const step of branch) {
      const fault = step.fault === undefined ? undefined : open.get(step.fault.id)
      if (step.fault === undefined) {
        row = []
        rows.push(row)
      } else if (fault !== undefined) {
        open.delete(fault.id)
        row.push(fault)
      }
    }
  }
  const named = rows.map((row) => row.filter(({ background }) => !background))
  return [...named, ...[...open.values()].map((fault) => [fault])].filter(
    (row) => row.length > 0 && row.every(({ background }) => !background),
  )
}

/** Returns causes in chronological order, excluding those after the load ended. */
export function causesOf({ record }: DrillFiles, loadEnd: number): readonly Cause[] {
  const origin = BigInt(record.originNs)
  const at = (cause: Cause['cause'], t0Ns: string): Cause => ({ cause, t0Ns, t0: nanoseconds(t0Ns, origin) })
  const ofFaults = faultGroups(record).map((row) => {
    const [first] = row.map(({ firstNs }) => firstNs).sort((left, right) => (BigInt(left) < BigInt(right) ? -1 : 1))
    return at(row.some(({ outside }) => outside === true) ? 'outside' : 'fault', first ?? '')
  })
  const ofCommands = record.steps.flatMap(({ action, fromNs }) => (action === null ? [] : [at(action, fromNs)]))
  return [...ofFaults, ...ofCommands].filter(({ t0 }) => t0 < loadEnd).sort((left, right) => left.t0 - right.t0)
}

/** Candidate ends of an incident's observation period, ascending. The last is the end of the load. */
export function observationEnds(
  { record }: DrillFiles,
  causes: readonly Cause[],
  t0: number,
  loadEnd: number,
): readonly number[] {
  const origin = BigInt(record.originNs)
  const heals = record.faults
    .filter(({ background }) => !background)
    .flatMap(({ firstNs, healBeganNs, endedNs, backNs = null }) => {
      const ends = (backNs === null ? [healBeganNs, endedNs === firstNs ? null : endedNs] : [backNs]).flatMap((each) =>
        each === null ? [] : [nanoseconds(each, origin)],
      )
      return ends.length === 0 ? [] : [Math.min(...ends)]
    })
  const injectionTimes = faultGroups(record).map((row) => row.map(({ firstNs }) => nanoseconds(firstNs, origin)))
  const last = Math.max(t0, ...(injectionTimes.find((row) => Math.min(...row) === t0) ?? []))
  const inside = [...heals.filter((each) => each - last >= 3e9), ...causes.map((each) => each.t0)].filter(
    (each) => each > t0 && each < loadEnd,
  )
  return [...new Set([...inside, loadEnd])].sort((left, right) => left - right)
}
