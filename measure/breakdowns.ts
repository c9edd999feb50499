// Outages that neither a fault nor an order began: service was there, and broke down.
import type { FaultRecord, IncidentCause } from '#protocol/journal.ts'
import type { Area } from '#protocol/sites.ts'
import { healAftermathMs, type Cause, type FaultEnd, type FaultSpan } from './causes.ts'
import { measureIncident, type IncidentMeasured, type Scene } from './incidents.ts'
import { decidedMs, type ClientOperation } from './history.ts'
import { Service, windowMs, type Thresholds } from './service.ts'
import { firstAbove } from './sorted.ts'
import type { Span } from './span.ts'

/** Clients connect, and caches fill: service need not be there yet when the load has just begun. */
const warmUpMs = 5000
/** One operation that fails is no outage. */
const leastFailed = 2

interface Breakdown {
  readonly area: Area
  readonly fromMs: number
  readonly toMs: number
  /** Service had not been there since the load began. */
  readonly isFromStart: boolean
}

/** Where service has been seen to be back and nothing else began yet. */
interface Zone {
  readonly fromMs: number
  readonly toMs: number
  /** The load begins with it. */
  readonly isFirst: boolean
  /** The load ends with it. */
  readonly isLast: boolean
}

function zonesOf(scene: Scene, incidents: readonly IncidentMeasured[], area: Area): readonly Zone[] {
  const { load } = scene
  const begins = incidents.map(({ cause, areas }) => ({
    fromMs: cause.t0Ms,
    toMs: areas.get(area)?.horizonMs ?? load.toMs,
  }))
  const firstMs = begins[0]?.fromMs ?? load.toMs
  const zones: Zone[] = [{ fromMs: load.fromMs, toMs: firstMs, isFirst: true, isLast: begins.length === 0 }]
  for (const [index, { toMs }] of begins.entries()) {
    const nextMs = begins[index + 1]?.fromMs ?? load.toMs
    if (toMs < nextMs)
      zones.push({ fromMs: toMs, toMs: nextMs, isFirst: false, isLast: begins[index + 1] === undefined })
  }
  return zones
}

/** Slow operations spread over less than a window, or a single failed one, are noise. */
function isOutage(service: Service, fromMs: number, toMs: number): boolean {
  const inside = service.operations.slice(service.indexAt(fromMs), service.indexAt(toMs, true))
  const failed = inside.filter(({ outcome }) => outcome !== 'ok').length
  return failed >= leastFailed || toMs - fromMs >= windowMs
}

/** What was under way when the next incident began belongs to that one. */
function inZone({ operations, thresholds }: Service, { fromMs, toMs, isLast }: Zone): readonly ClientOperation[] {
  return operations.filter((each) => {
    const { intendedMs } = each
    return intendedMs >= fromMs && intendedMs < toMs && (isLast || decidedMs(each, thresholds.p99Ms) < toMs)
  })
}

function breakdownsIn(whole: Service, area: Area, zone: Zone): readonly Breakdown[] {
  const service = new Service(inZone(whole, zone), whole.thresholds)
  const found: Breakdown[] = []
  let wasThere = !zone.isFirst
  let current: Omit<Breakdown, 'area'> | null = null
  const close = (): void => {
    if (current !== null && isOutage(service, current.fromMs, current.toMs)) found.push({ area, ...current })
    current = null
  }
  for (const { first, end, startMs } of service.windows(zone.fromMs, zone.toMs)) {
    if (service.meetsBetween(first, end)) {
      wasThere = true
      close()
      continue
    }
    if (!wasThere && startMs < zone.fromMs + warmUpMs) continue
    let [from, to] = [first, end - 1]
    while (from < to && !service.isBad(from)) from += 1
    while (to > from && !service.isBad(to)) to -= 1
    const fromMs = service.operations[from]?.intendedMs ?? zone.fromMs
    const toMs = service.operations[to]?.intendedMs ?? fromMs
    const since: Omit<Breakdown, 'area'> = current ?? { fromMs, toMs, isFromStart: !wasThere }
    current = { ...since, toMs: Math.max(since.toMs, toMs) }
  }
  close()
  return found
}

/** What may have broken service down. */
export interface Suspects {
  /** Of all faults, background ones too: what comes back may disturb. */
  readonly ends: readonly FaultEnd[]
  /** Of faults that are not background, in order of their beginnings. */
  readonly inForce: readonly FaultSpan[]
  readonly originNs: bigint
}

/** A heal whose aftermath may last, else a fault in force. */
function suspectAt(atMs: number, { ends, inForce }: Suspects) {
  const end = ends.findLast((each) => atMs >= each.fromMs && atMs <= each.toMs + healAftermathMs)
  return { end, during: inForce.findLast((each) => atMs >= each.fromMs && atMs <= each.toMs) }
}

/** Those that were under way in none of the spans. @param spans in order of their beginnings */
function undisturbed(operations: readonly ClientOperation[], spans: readonly Span[]): readonly ClientOperation[] {
  const begins = spans.map(({ fromMs }) => fromMs)
  // The latest end of all that begin up to each of them.
  let latestMs = Number.NEGATIVE_INFINITY
  const ends = spans.map(({ toMs }) => (latestMs = Math.max(latestMs, toMs)))
  return operations.filter(({ intendedMs, doneMs }) => {
    const endMs = ends[firstAbove(begins, doneMs) - 1]
    return endMs === undefined || endMs < intendedMs
  })
}

/** Whether an area's last operations are more than noise: it is out when the load ends. */
export function endsInOutage({ services, load }: Scene, area: Area): boolean {
  const service = services.get(area)
  if (service === undefined) return false
  const bad = service.bad().filter(({ intendedMs }) => intendedMs >= load.toMs - 2 * windowMs)
  return isOutage(service, bad[0]?.intendedMs ?? load.toMs, bad.at(-1)?.intendedMs ?? load.toMs)
}

/** Whether CPU starvation explains an outage: most bad operations in `span`, and in each area so many that the rest is noise. */
export function isOutageOfStarvation({ services, starvation }: Scene, { fromMs, toMs }: Span): boolean {
  const bad = [...services.values()]
    .flatMap((service) => service.bad())
    .filter(({ intendedMs }) => intendedMs >= fromMs && intendedMs < toMs)
  const unexplained = bad.filter((each) => !starvation.explains(each))
  const isNoise = (rest: readonly ClientOperation[]): boolean =>
    rest.filter(({ outcome }) => outcome !== 'ok').length < leastFailed &&
    (rest.at(-1)?.intendedMs ?? 0) - (rest[0]?.intendedMs ?? 0) < windowMs
  return (
    unexplained.length < bad.length / 2 && [...Map.groupBy(unexplained, ({ area }) => area).values()].every(isNoise)
  )
}

export interface Noise {
  readonly area: Area
  /** The area would pass without the bad operations that CPU starvation explains. */
  readonly isOfMachine: boolean
  readonly all: number
  readonly failed: number
  readonly slow: number
}

/** Blips that lie further apart are several. */
const leastBlips = 3

/**
 * Areas whose operations outside of all incidents, far from faults and heals, miss the hypothesis taken together: blips that are noise
 * each, and come again and again. What was slow while the measuring stood still, or was late, is none.
 */
export function noisyAreas(scene: Scene, incidents: readonly IncidentMeasured[], suspects: Suspects): readonly Noise[] {
  return [...scene.services].flatMap(([area, service]) => {
    const quiet = zonesOf(scene, incidents, area).flatMap((zone) =>
      inZone(service, zone).filter(({ intendedMs }) => {
        const { end, during } = suspectAt(intendedMs, suspects)
        const isWarm = !zone.isFirst || intendedMs >= zone.fromMs + warmUpMs
        return isWarm && end === undefined && during === undefined
      }),
    )
    const { thresholds, disturbed, starvation } = scene
    const bad = undisturbed(new Service(quiet, thresholds).bad(), disturbed)
    const noise = noiseIn(quiet, bad, thresholds)
    if (noise === null) return []
    const unexplained = bad.filter((each) => !starvation.explains(each))
    const isOfMachine = noiseIn(quiet, unexplained, thresholds) === null
    return [{ area, isOfMachine, ...noise }]
  })
}

/** More than so many of a number that chance gives on average come by chance once in a thousand times. */
const mostByChance = (average: number): number => average + 3 * Math.sqrt(average) + 2

/** Null: no more than chance makes. */
function noiseIn(
  all: readonly ClientOperation[],
  bad: readonly ClientOperation[],
  { successRate }: Thresholds,
): Pick<Noise, 'all' | 'failed' | 'slow'> | null {
  const blips = bad.filter(
    ({ intendedMs }, index) => intendedMs - (bad[index - 1]?.intendedMs ?? Number.NEGATIVE_INFINITY) >= windowMs,
  )
  const failed = bad.filter(({ outcome }) => outcome !== 'ok').length
  const slow = bad.length - failed
  const isNoisy =
    failed > mostByChance((1 - successRate) * all.length) || slow > mostByChance(0.01 * (all.length - failed))
  return isNoisy && blips.length >= leastBlips ? { all: all.length, failed, slow } : null
}

function causeOf(fromMs: number, areas: ReadonlySet<Area>, isFromStart: boolean, suspects: Suspects): Cause {
  const { originNs } = suspects
  const { end, during } = suspectAt(fromMs, suspects)
  const where = [...areas].join(', ')
  const ofFault = <Kind extends IncidentCause>({ outside }: FaultRecord, kind: Kind): Kind | 'outside' =>
    outside ? 'outside' : kind
  const [kind, id, why] =
    end !== undefined
      ? ([ofFault(end.fault, 'heal'), `heal-of-${end.fault.id}`, `while ${end.fault.id} healed`] as const)
      : during !== undefined
        ? ([
            ofFault(during.fault, 'during'),
            `during-${during.fault.id}`,
            `while ${during.fault.id} was in force`,
          ] as const)
        : (['unexplained', 'unexplained', 'without a fault or an order'] as const)
  return {
    id,
    kind,
    title: isFromStart
      ? `service was not there from the load’s beginning on (${where})`
      : `service broke down ${why} (${where})`,
    t0Ns: originNs + BigInt(Math.round(fromMs * 1e6)),
    t0Ms: fromMs,
    lastMs: fromMs,
    widthMs: 0,
    refused: false,
    acceptsLoss: false,
  }
}

/** One incident for breakdowns of several areas that overlap, and for what follows before service was back for good. */
export function breakdownIncidents(
  scene: Scene,
  incidents: readonly IncidentMeasured[],
  suspects: Suspects,
): readonly IncidentMeasured[] {
  const all = [...scene.services]
    .flatMap(([area, service]) => zonesOf(scene, incidents, area).flatMap((zone) => breakdownsIn(service, area, zone)))
    .toSorted((left, right) => left.fromMs - right.fromMs)
  const merged: {
    toMs: number
    readonly isFromStart: boolean
    readonly areas: Set<Area>
    readonly incident: IncidentMeasured
  }[] = []
  for (const { area, fromMs, toMs, isFromStart } of all) {
    const last = merged.at(-1)
    if (last !== undefined && fromMs <= Math.max(last.toMs, backForGoodMs(last.incident))) {
      last.toMs = Math.max(last.toMs, toMs)
      last.areas.add(area)
    } else {
      const areas = new Set([area])
      merged.push({
        toMs,
        isFromStart,
        areas,
        incident: measureIncident(scene, causeOf(fromMs, areas, isFromStart, suspects)),
      })
    }
  }
  // Which areas it was is known in the end only; the times are those of its beginning.
  return merged.map(({ incident, areas, isFromStart }) => ({
    ...incident,
    cause: causeOf(incident.cause.t0Ms, areas, isFromStart, suspects),
  }))
}

function backForGoodMs({ areas }: IncidentMeasured): number {
  return Math.max(...[...areas.values()].map(({ horizonMs }) => horizonMs))
}
