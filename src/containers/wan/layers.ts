// Link settings as layers: base, then changes in order of arrival. Pure; time is passed in.
import { baseDelayMs, electorateOf, type Layout } from '#schema/topology/layout.ts'
import type { LinkClass, Site } from '#schema/topology/sites.ts'
import type { LinkChange, LinkSetting } from '#schema/world/wan.ts'

/** The combined settings for one traffic class on one directed link. */
export interface EffectiveSetting extends Required<{
  [Field in keyof LinkSetting]-?: NonNullable<LinkSetting[Field]>
}> {
  /** The bandwidth was set for this class alone, so the class has a queue of its own. */
  readonly ownBandwidth: boolean
}

export const unshaped = { up: true, delayMs: 0, jitter: 0, loss: 0, reorder: 0, bandwidthBps: 0, ownBandwidth: false }

/** A change that has not been healed. */
export interface Layer {
  readonly change: LinkChange
  /** Monotonic time (ms) at which the change was added. Its on/off cycle starts here. */
  readonly sinceMs: number
  /** Monotonic milliseconds; null if it stays until it is healed. */
  readonly expiresAtMs: number | null
}

/** Changes with this ID have the lowest precedence. */
export const baseId = 'base'

function sameTarget(left: LinkChange, right: LinkChange): boolean {
  const key = (change: LinkChange): string =>
    JSON.stringify([change.id, [...change.from].sort(), [...change.to].sort(), change.class, change.filter])
  return key(left) === key(right)
}

/** The layers with `changes` added on top. A change of the same id, links and class replaces the earlier one. */
export function addLayers(layers: readonly Layer[], changes: readonly LinkChange[], nowMs: number): readonly Layer[] {
  return changes.reduce<readonly Layer[]>(
    (all, change) => [
      ...all.filter((layer) => !sameTarget(layer.change, change)),
      {
        change,
        sinceMs: nowMs,
        expiresAtMs: change.expiresInMs === undefined ? null : nowMs + change.expiresInMs,
      },
    ],
    layers,
  )
}

export function removeLayers(layers: readonly Layer[], id: string): readonly Layer[] {
  return layers.filter((layer) => layer.change.id !== id)
}

/** Sets a new expiry time on the layers with this ID. Layers without an expiry are unchanged. */
export function renewLayers(layers: readonly Layer[], id: string, expiresAtMs: number): readonly Layer[] {
  return layers.map((layer) =>
    layer.change.id === id && layer.expiresAtMs !== null ? { ...layer, expiresAtMs } : layer,
  )
}

export function withoutExpired(layers: readonly Layer[], nowMs: number): readonly Layer[] {
  return layers.filter((layer) => layer.expiresAtMs === null || layer.expiresAtMs > nowMs)
}

/** Layers that have not expired and, if they flap, are in their "on" phase. */
export function activeLayers(layers: readonly Layer[], nowMs: number): readonly Layer[] {
  return withoutExpired(layers, nowMs).filter(({ change: { turns }, sinceMs }) => {
    return turns === undefined || (nowMs - sinceMs) % (turns.onMs + turns.offMs) < turns.onMs
  })
}

/** Monotonic time (ms) at which the set of active layers next changes; null if it never does. */
export function nextTransitionMs(layers: readonly Layer[], nowMs: number): number | null {
  const times = layers.flatMap(({ change: { turns }, sinceMs, expiresAtMs }) => {
    const expiry = expiresAtMs === null ? [] : [expiresAtMs]
    if (turns === undefined) return expiry
    const sinceTurnMs = (nowMs - sinceMs) % (turns.onMs + turns.offMs)
    const turnMs = sinceTurnMs < turns.onMs ? turns.onMs : turns.onMs + turns.offMs
    return [...expiry, nowMs + turnMs - sinceTurnMs]
  })
  return times.length === 0 ? null : Math.min(...times)
}

/**
 * Whether faults or the site's own fence have cut all of its `control` links to the other voters. Fences on other sites
 * are ignored; otherwise the last connected region could never unfence them.
 */
export function isControlCut(layout: Layout, layers: readonly Layer[], fenced: ReadonlySet<Site>, site: Site): boolean {
  const ownFence = new Set(fenced.has(site) ? [site] : [])
  return electorateOf(layout)
    .filter((region) => region !== site)
    .every((region) => !effectiveSetting(layout, layers, ownFence, site, region, 'control').up)
}

/**
 * The setting that holds for one class on one directed link: later changes win field by field, and a change for the class wins
 * over one for all traffic. `fenced` sites have every link down, whatever the layers say.
 */
export function effectiveSetting(
  layout: Layout,
  layers: readonly Layer[],
  fenced: ReadonlySet<Site>,
  from: Site,
  to: Site,
  linkClass: LinkClass,
): EffectiveSetting {
  const matching = layers
    .map((layer) => layer.change)
    .filter((change) => change.filter === undefined && change.from.includes(from) && change.to.includes(to))
  const ordered = [
    ...matching.filter((change) => change.id === baseId),
    ...matching.filter((change) => change.id !== baseId),
  ]
  const forAll = ordered.filter((change) => change.class === undefined).map((change) => change.set)
  const forClass = ordered.filter((change) => change.class === linkClass).map((change) => change.set)
  const setting = { ...unshaped, delayMs: baseDelayMs(layout, from, to) }
  for (const set of [...forAll, ...forClass]) {
    Object.assign(setting, Object.fromEntries(Object.entries(set).filter(([, value]) => value !== undefined)))
  }
  const cut = fenced.has(from) || fenced.has(to)
  return {
    ...setting,
    up: setting.up && !cut,
    ownBandwidth: forClass.some((set) => set.bandwidthBps !== undefined),
  }
}
