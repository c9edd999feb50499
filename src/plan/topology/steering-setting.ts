// Checks the `steering` setting against the rest of a topology, and applies command-line overrides to it.
import { type Layout, remoteAreasOf } from '#schema/topology/layout.ts'
import * as steering from '#schema/steering/settings.ts'
import type { Path } from '#schema/runbook/runbook-steps.ts'
import type { Problem } from '#schema/problem.ts'

const { anycastSettings, dnsSettings, glbSettings, steeringModes } = steering
const ownKeys: Readonly<Record<steering.SteeringMode, object>> = {
  glb: glbSettings,
  dns: dnsSettings,
  anycast: anycastSettings,
  'anycast-glb': { ...glbSettings, ...anycastSettings },
}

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
  const { mode, populations } = settings
  const problems: Problem[] = []
  const requires = (path: Path, what: string): void =>
    void problems.push({ path: ['steering', ...path], message: `this setting requires ${what}.`, atKey: true })
  for (const key of Object.keys(written).filter((writtenKey) => otherOwners(writtenKey, mode).length > 0))
    requires([key], `the mode ${otherOwners(key, mode).join(' or ')}, not ${mode}. Remove it, or change the mode`)
  if (problems.length > 0) return problems

  if (remoteAreasOf(layout).length === 1 && populations['public-resolver'])
    requires(
      ['populations', 'public-resolver'],
      'a second client area for the distant resolver. Remove it, or add an area',
    )
  return problems
}
