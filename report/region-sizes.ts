// The size of each region over a drill, as far as its record tells, and when a new primary had its full size. Pure.
import type { Journal } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import type { TimelineEvent } from '#protocol/timeline.ts'
import { inOrderOfTime, sinceMs } from '#measure/history.ts'
import { formatMs } from '#runbook/objectives.ts'

/** `refused`: still at the standby size. `ordered`: full size is ordered, and not seen yet. */
export type Size = 'standby' | 'refused' | 'ordered' | 'full' | 'unknown'

interface SizeChange {
  readonly atNs: string
  readonly size: Size
}

/** It changes only the sizes in `from`: a region that is full stays so when an order is refused. */
interface Happening extends SizeChange {
  readonly from: readonly Size[]
}

const notFull: readonly Size[] = ['standby', 'refused', 'ordered', 'unknown']
const byKind = new Map<string, Omit<Happening, 'atNs'>>([
  ['provision-refused', { size: 'refused', from: ['standby'] }],
  ['provision', { size: 'ordered', from: notFull }],
  ['provisioned', { size: 'full', from: notFull }],
])

function toldOf(events: readonly TimelineEvent[], region: string): readonly TimelineEvent[] {
  return events.filter(
    ({ source, kind, detail }) => source === 'controller' && byKind.has(kind) && detail?.['region'] === region,
  )
}

/** A planned move scales its target up before it takes an epoch, and the others down after that. Neither is recorded. */
function plannedMoves({ steps, epochs, topology }: Journal, region: Region): readonly Happening[] {
  return steps.flatMap(({ title, fromNs }): readonly Happening[] => {
    const move = /^Order a (?:failback|switchover.* to ([^,]+))/.exec(title)
    if (move === null) return []
    const to = move[1] ?? topology.home
    if (to === region) return [{ atNs: fromNs, size: 'unknown', from: notFull }]
    const taken = epochs.find((each) => each.region === to && each.atNs !== null && BigInt(each.atNs) >= BigInt(fromNs))
    return [{ atNs: taken?.atNs ?? fromNs, size: 'unknown', from: ['ordered', 'full'] }]
  })
}

/** In order of time. The first is the size at `fromNs`: a drill begins only with home at full size and the others at the standby size. */
export function sizesOf(
  journal: Journal,
  events: readonly TimelineEvent[],
  region: Region,
  fromNs: string,
): readonly SizeChange[] {
  const told = toldOf(events, region)
  const answers = told.flatMap(({ atNs, kind }): readonly Happening[] => {
    const answer = byKind.get(kind)
    return answer === undefined ? [] : [{ atNs, ...answer }]
  })
  // The holder of an epoch always asks the provisioner, but its events may be lost with it.
  const untold = journal.epochs.flatMap(({ epoch, region: primary, atNs }): readonly Happening[] =>
    primary === region && atNs !== null && !told.some((each) => each.epoch === epoch)
      ? [{ atNs, size: 'unknown', from: notFull }]
      : [],
  )
  let size: Size = region === journal.topology.home ? 'full' : 'standby'
  const changes: SizeChange[] = [{ atNs: fromNs, size }]
  for (const each of inOrderOfTime([...answers, ...untold, ...plannedMoves(journal, region)])) {
    if (each.size === size || !each.from.includes(size)) continue
    size = each.size
    changes.push({ atNs: each.atNs, size })
  }
  return changes
}

/** A sentence for each failover, counted from the t0 of its own incident. */
export function fullSizeTexts(journal: Journal, events: readonly TimelineEvent[], fromNs: string): readonly string[] {
  const { epochs, incidents, topology } = journal
  const failovers = epochs.flatMap(({ epoch, region: primary, atNs, cause }) => {
    const region = topology.regions.find((each) => each === primary)
    if (region === undefined || atNs === null) return []
    const incident = incidents.findLast(({ t0 }) => BigInt(t0.ns) <= BigInt(atNs))
    const isPlanned = cause === 'ordered' && (incident?.cause === 'switchover' || incident?.cause === 'failback')
    return isPlanned ? [] : [{ epoch, region, incident }]
  })
  if (failovers.length === 0) return ['No failover made a new primary in this drill.']
  return failovers.map(({ epoch, region, incident }) => {
    const who = `${region}, the new primary${failovers.length > 1 ? ` of epoch ${epoch}` : ''},`
    const unknown = (reason: string): string =>
      `How long after t0 region ${who} had its full size is unknown: ${reason}.`
    if (incident === undefined) return unknown('no incident began before its epoch')
    const t0Ns = BigInt(incident.t0.ns)
    const t0 = incidents.length > 1 ? `t0 (incident ${incident.id})` : 't0'
    const before = sizesOf(journal, events, region, fromNs).findLast(({ atNs }) => BigInt(atNs) <= t0Ns)
    if (before?.size === 'full') return `Region ${who} had its full size already at ${t0}.`
    const own = toldOf(events, region).filter((each) => each.epoch === epoch)
    const done = own.find(({ kind }) => kind === 'provisioned')
    if (done === undefined)
      return unknown(
        own.at(-1)?.kind === 'provision-refused' ? 'the order was refused' : 'no controller was heard to say so',
      )
    // Without an order that was seen under way, it may have been there long before.
    const bound = own.some(({ kind }) => kind === 'provision') ? '' : ' at the latest'
    return `Region ${who} had its full size ${formatMs(sinceMs(t0Ns, done.atNs))} after ${t0}${bound}.`
  })
}
