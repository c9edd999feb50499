// Checks the `steering` setting against the rest of a topology, and applies command-line overrides to it.
import { type Layout, remoteAreasOf } from '#schema/topology/layout.ts'
import * as steering from '#schema/steering/settings.ts'
import type { Path } from '#schema/runbook/runbook-steps.ts'
import type { Problem } from '#schema/problem.ts'
import { unknownAmong } from './site-names.ts'

const { anycastSettings, dnsSettings, glbSettings, policySettings, steeringModes } = steering
const ownKeys: Readonly<Record<steering.SteeringMode, object>> = {
  glb: { ...policySettings, ...glbSettings },
  dns: { ...policySettings, ...dnsSettings },
  anycast: anycastSettings,
  'anycast-glb': { ...policySettings, ...glbSettings, ...anycastSettings },
}
const policyOfKey = { geo: 'geo', weights: 'weighted', order: 'failover' }

const asMapping = (stated: unknown): Record<string, unknown> =>
  typeof stated === 'string' ? { mode: stated } : { ...(stated as object) }

/** If `key` is not a setting of the steering mode `mode`, returns the modes that do have it. Otherwise empty. */
function otherOwners(key: string, mode: unknown): readonly string[] {
  const owners = steeringModes.filter((steeringMode) => key in ownKeys[steeringMode])
  return owners.some((owner) => owner === mode) ? [] : owners
}

/** Sets the value at `path` below `steering`, without validation. Selecting a mode keeps the settings that apply to it. */
export function overrideSteering(stated: unknown, path: Path, value: unknown): unknown {
  const current = asMapping(stated ?? 'glb')
  if (typeof value === 'string' && ['', 'mode'].includes(path.join())) {
    const kept = Object.entries(current).filter(([key]) => key !== 'mode' && otherOwners(key, value).length === 0)
    return kept.length === 0 ? value : { mode: value, ...Object.fromEntries(kept) }
  }
  const setIn = (parent: Record<string, unknown>, [key, ...rest]: Path): unknown =>
    key === undefined ? value : { ...parent, [key]: setIn(asMapping(parent[key]), rest) }
  return setIn(current, path)
}

/**
 * Leaves a malformed setting to the schema. Paths are relative to the topology.
 * @param stated the setting as the user wrote it
 */
export function steeringSettingProblems(layout: Layout, stated: unknown): readonly Problem[] {
  const written = asMapping(stated)
  const settings = steering.steeringSettings.safeParse(written).data
  if (settings === undefined) return []
  const { mode, policy, geo, weights, order, populations, 'area-populations': mixes } = settings
  const problems: Problem[] = []
  const requires = (path: Path, what: string): void =>
    void problems.push({ path: ['steering', ...path], message: `this setting requires ${what}.`, atKey: true })
  const checkName = (names: readonly string[], path: Path, name: string): void => {
    const unknown = unknownAmong(names, name)
    if (unknown !== null) problems.push({ path: ['steering', ...path], atKey: path.at(-1) === name, ...unknown })
  }
  for (const key of Object.keys(written).filter((writtenKey) => otherOwners(writtenKey, mode).length > 0))
    requires([key], `the mode ${otherOwners(key, mode).join(' or ')}, not ${mode}. Remove it, or change the mode`)
  if (problems.length > 0) return problems

  for (const [key, owner] of Object.entries(policyOfKey))
    if (key in written && policy !== owner) requires([key], `"policy: ${owner}". Remove it, or change the policy`)
  if (policy === 'weighted' && !weights) requires(['policy'], `weights. Add "weights: { ${layout.regions[0]}: 100 }"`)
  if (policy === 'latency' && mode !== 'dns') requires(['policy'], 'the mode dns. Use geo, or change the mode')

  const areas = remoteAreasOf(layout)
  const mixPath = areas[0] && mixes[areas[0]] ? ['area-populations', areas[0]] : ['populations']
  if (areas.length === 1 && (mixes[areas[0]!] ?? populations)['public-resolver'])
    requires(
      [...mixPath, 'public-resolver'],
      'a second client area for the distant resolver. Remove it, or add an area',
    )
  for (const key of ['geo', 'area-populations'] as const)
    for (const area of Object.keys(settings[key])) checkName(areas, [key, area], area)
  for (const [area, regions] of Object.entries(geo))
    for (const [index, region] of regions.entries()) checkName(layout.regions, ['geo', area, index], region)
  for (const [index, region] of order.entries()) checkName(layout.regions, ['order', index], region)
  for (const region of Object.keys(weights ?? {})) checkName(layout.regions, ['weights', region], region)
  return problems
}
