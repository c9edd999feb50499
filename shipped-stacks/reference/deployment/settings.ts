// Converts a topology back to the settings that a user would write.
import { stringify } from 'yaml'
import { type Layout, regionAt } from '#schema/topology/layout.ts'
import { encodeLinks } from '#schema/topology/links.ts'
import { referenceTopology, type ReferenceTopology } from '#services/shared/reference/topology.ts'
import { topologyDifferences } from '#schema/topology/topology-difference.ts'
import { linksText } from '#services/shared/topology-settings.ts'

/** Returns the `links` setting in topology syntax, or `{}` if all links have their defaults. */
export function explicitLinks({ links }: Layout): { readonly links?: Readonly<Record<string, string>> } {
  return encodeLinks(links) === '' ? {} : { links: linksText(links) }
}

/** Quotes text that YAML would not parse as a string, such as a region named `null`. */
const inYaml = (text: string): string => stringify(text).trimEnd()

/** Returns `name=value` for each non-default setting. */
export function settingsOf(topology: ReferenceTopology): readonly string[] {
  const textOf = (name: keyof ReferenceTopology, word: string): string => {
    const value = topology[name]
    if (Array.isArray(value)) return `[${value.map(inYaml).join(', ')}]`
    if (name === 'areas' || name === 'more-data-sets' || name === 'links')
      return `{ ${Object.entries(name === 'links' ? linksText(topology.links) : topology[name])
        .map((pair) => pair.map(inYaml).join(': '))
        .join(', ')} }`
    if (name === 'steering' || name === 'hosts')
      return stringify(topology[name], { collectionStyle: 'flow', lineWidth: 0 }).trimEnd()
    if (name === 'standby-capacity') return `${word}/s`
    if (name === 'disks') return `${Number(topology.disks) / 1024}KiB`
    if (typeof topology[name] === 'string') return inYaml(word)
    return typeof topology[name] === 'number' ? `${word}ms` : word
  }
  // The home region defaults to the first region.
  const defaults = { ...referenceTopology.parse({}), home: regionAt(topology.regions, 0) }
  return topologyDifferences(topology, defaults).map(
    ({ name, wanted }) => `${name}=${textOf(name as keyof ReferenceTopology, wanted)}`,
  )
}
