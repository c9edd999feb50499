// Applies `--set` options to a topology as it is written in YAML. An override is `KEY[.path]=value`.
import { betweenRegionsMs } from '#schema/topology/layout.ts'
import { directionsOf } from '#schema/topology/links.ts'
import { truncate } from '#schema/names.ts'
import type { TopologySettings } from '#schema/topology/topology.ts'
import { RunbookInvalid } from '../files/problems.ts'
import { parseNodeOrText, valueOfNode } from '../files/option-value.ts'
import { isMapping } from '../files/read-yaml.ts'
import { overrideSteering } from './steering-setting.ts'

/** Whether a `--set` for a runbook changes its topology. */
export const setsTopology = (option: string): boolean => /^(topology|environment)\./.test(option)

/** @throws RunbookInvalid if the override is malformed. The message omits the value, which may be a password. */
export function parseOverride(override: string): { readonly path: readonly string[]; readonly text: string } {
  const [, key, text = ''] = /^([\w-]+(?:\.[\w-]+(?: <?-> [\w-]+)?){0,9})=(.*)$/s.exec(override) ?? []
  if (key !== undefined && key !== 'environment') return { path: key.split('.'), text }
  throw new RunbookInvalid([
    `--set must be key=value with a topology key, such as links=20ms or environment.NAME=1, not "${truncate(override.replace(/=.*/s, '=...'))}"`,
  ])
}

/** Sets one link. All other links and directions keep their delays. */
export function overrideLink(stated: unknown, link: string, delay: unknown): unknown {
  const listed = isMapping(stated) ? stated : {}
  const links: Record<string, unknown> = { others: typeof stated === 'string' ? stated : `${betweenRegionsMs}ms` }
  for (const [name, value] of Object.entries(listed)) {
    const kept = directionsOf(name).filter((direction) => !directionsOf(link).includes(direction))
    for (const key of kept.length === 2 ? [name] : kept) links[key] = value
  }
  return { ...links, [link]: delay }
}

function setIn(parent: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  const mapping = isMapping(parent) ? parent : {}
  return key === undefined ? value : { ...mapping, [key]: setIn(mapping[key], rest, value) }
}

/**
 * Does not validate the result.
 * @param read converts the override's value
 */
export function applyOverride(settings: TopologySettings, override: string, read = valueOfNode): TopologySettings {
  const { path, text } = parseOverride(override)
  const [key = '', ...below] = path
  // A variable is literal text, so it is escaped against interpolation.
  const value = key === 'environment' ? text.split('$').join('$$') : read(parseNodeOrText(text))
  if (key === 'steering') return { ...settings, steering: overrideSteering(settings[key], below, value) }
  if (key === 'links' && below.length > 0)
    return { ...settings, links: overrideLink(settings[key], below.join('.'), value) }
  return { ...settings, [key]: setIn(settings[key], below, value) }
}

/**
 * Drops each override that a later one replaces. A `steering` override never replaces an earlier one, because changing
 * the steering mode keeps the other steering settings.
 */
export function effectiveOverrides(overrides: readonly string[]): readonly string[] {
  const replaces = (later: string, earlier: string): boolean =>
    !/^steering[.=]/.test(later) &&
    parseOverride(later).path.every((key, at) => key === parseOverride(earlier).path[at])
  return overrides.filter((earlier, index) => !overrides.slice(index + 1).some((later) => replaces(later, earlier)))
}
