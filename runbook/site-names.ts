// Checks that the regions and client areas named in a runbook or fault exist, and that the topology is consistent.
import { z } from 'zod'
import { linkEndpointsOf, parseFaultTarget, servicesInTarget } from '#protocol/fault-target.ts'
import { servicesOf } from '#chaos/proof/targets.ts'
import {
  areasOf,
  siteEntries,
  hasObjectStores,
  isArea,
  isRegion,
  isSite,
  type Layout,
  siteKeys,
  regionAt,
  sitesOf,
  standardLayout,
} from '#protocol/layout.ts'
import { patterns } from '#protocol/patterns/patterns.ts'
import { areaNameRule, regionNameRule } from '#protocol/sites.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { minDiskBytes } from '#protocol/values.ts'
import { linkProblems } from './link-problems.ts'
import { formatPath, type Path } from './method.ts'
import { settingsImpliedByPattern, patternProblems } from './pattern-problems.ts'
import { placementProblems } from './placement-problems.ts'
import type { Problem, SchemaProblem } from './problems.ts'

type Mismatch = Pick<SchemaProblem, 'expected' | 'found'>

const oneOf = (names: readonly string[]): string => `one of ${names.join(', ')}`

/** Replaces the generic naming rule in a schema error with the layout's actual region or area names. */
export function insertSiteNames(layout: Layout, expected: string): string {
  return expected.replace(regionNameRule, oneOf(layout.regions)).replace(areaNameRule, oneOf(areasOf(layout)))
}

/** Returns null if the region exists. */
export function unknownRegion(layout: Layout, name: string): Mismatch | null {
  return isRegion(layout, name) ? null : { expected: `expected ${oneOf(layout.regions)}`, found: JSON.stringify(name) }
}

function unknownArea(layout: Layout, name: string): Mismatch | null {
  return isArea(layout, name) ? null : { expected: `expected ${oneOf(areasOf(layout))}`, found: JSON.stringify(name) }
}

/** Checks that the sites and services in a fault target exist. Returns null if they do. */
export function findUnknownSiteInTarget(layout: Layout, target: string): Mismatch | null {
  const found = JSON.stringify(target)
  const read = parseFaultTarget(target)
  if ('region' in read)
    return isRegion(layout, read.region)
      ? null
      : { expected: `expected "${read.form} X" where X is ${oneOf(layout.regions)}`, found }
  if (read.form === 'services') return unknownService(layout, target)
  const unknown = linkEndpointsOf(read).find((site) => !isSite(layout, site))
  if (unknown === undefined) return null
  return { expected: `expected sites among ${sitesOf(layout).join(', ')}`, found: `${unknown} in ${found}` }
}

function unknownService(layout: Layout, target: string): Mismatch | null {
  try {
    servicesOf(layout, target)
    return null
  } catch (error) {
    const [expected = '', found = ''] = (error as Error).message.split(', found ')
    const lacksStores =
      !hasObjectStores(layout) && servicesInTarget(target).some(({ service }) => service === 'objects')
    return {
      expected: lacksStores ? 'expected a world with object stores (set topology.backups to true)' : expected,
      found,
    }
  }
}

interface Text {
  readonly path: Path
  readonly text: string
}

function textsIn(value: unknown, path: Path): readonly Text[] {
  if (typeof value === 'string') return [{ path, text: value }]
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value)) return value.flatMap((each, index) => textsIn(each, [...path, index]))
  return Object.entries(value).flatMap(([key, each]) => textsIn(each, [...path, key]))
}

function unknownAt(layout: Layout, { path, text }: Text): Mismatch | null {
  const [block, key] = path
  const place = path.slice(-2).join('.')
  if (block === 'topology' && (key === 'home' || (key === 'failover-region' && path.length > 2)))
    return unknownRegion(layout, text)
  if (block === 'load' && key === 'from') return unknownArea(layout, text)
  if (place === 'action.to') return unknownRegion(layout, text)
  return place === 'fault.target' ? findUnknownSiteInTarget(layout, text) : null
}

/** Checks the home regions of additional data sets, and rejects settings that work with only one data set. */
function dataSetProblems(
  topology: Pick<Topology, 'pattern' | 'regions' | 'areas' | 'witness' | 'commit' | 'disk' | 'app' | 'more-data-sets'>,
): readonly Problem[] {
  const further = siteEntries(topology['more-data-sets'])
  if (further.length === 0) return []
  const path = ['more-data-sets']
  const unknown = further.flatMap(([name, home]): Problem[] => {
    const problem = unknownRegion(topology, home)
    return problem === null ? [] : [{ path: [...path, name], ...problem }]
  })
  const cause = patterns[topology.pattern].usersHaveHomes === true ? `pattern ${topology.pattern}` : 'more-data-sets'
  const refused = (key: string, remedy: string, why: string, value: string): Problem => ({
    path: [key],
    message: `${value} does not work with ${cause} because ${why}. Use ${remedy}.`,
  })
  return [
    ...unknown,
    ...(topology.disk !== null && topology.disk < minDiskBytes * (further.length + 1)
      ? [
          refused(
            'disk',
            `at least ${(minDiskBytes / 2 ** 20) * (further.length + 1)}MiB`,
            'the data sets share the disk',
            `${topology.disk / 2 ** 20}MiB`,
          ),
        ]
      : []),
    ...(topology.commit === 'async'
      ? [refused('commit', 'quorum', 'async fences a whole region, including its other data sets', 'async')]
      : []),
    ...(topology.app === null ? [] : [refused('app', 'the built-in app', 'it has only one database', topology.app)]),
  ]
}

const checkedKeys = {
  pattern: true,
  home: true,
  backups: true,
  attachments: true,
  'failover-region': true,
  regions: true,
  areas: true,
  witness: true,
  links: true,
  commit: true,
  disk: true,
  app: true,
  'more-data-sets': true,
  replicas: true,
  stores: true,
} as const

/** Checks a topology's settings against each other. Problem paths are relative to the topology. */
function topologyProblems(
  topology: Pick<Topology, keyof typeof checkedKeys>,
  hasExplicitAreas: boolean,
): readonly Problem[] {
  const { regions, areas, witness, commit } = topology
  const areaProblems = siteEntries(areas).flatMap(([area, nearest]): Problem[] => {
    const path = ['areas', area]
    if (isRegion(topology, area))
      return [{ path, message: `"${area}" is already the name of a region. Rename the area.`, atKey: true }]
    const unknown = unknownRegion(topology, nearest)
    return unknown === null ? [] : [{ path, ...unknown }]
  })
  if (topology.attachments && topology.app !== null)
    return [
      {
        path: ['attachments'],
        message:
          'a custom topology.app does not support attachments. Set attachments to false, or use the built-in order service.',
      },
    ]
  const patternErrors = patternProblems(topology)
  const dataSetErrors = patternErrors.length > 0 ? patternErrors : dataSetProblems(topology)
  if (dataSetErrors.length > 0) return dataSetErrors
  const isTaken = witness !== null && (isRegion(topology, witness) || isArea(topology, witness))
  if (isTaken)
    return [{ path: ['witness'], message: `"${witness}" is already the name of another site. Rename the witness.` }]
  if (witness !== null && regions.length % 2 === 1) {
    return [
      {
        path: ['witness'],
        message: `an odd number of regions (${regions.join(', ')}) has no ties for a witness to break. Remove the witness "${String(witness)}".`,
      },
    ]
  }
  const problems = hasExplicitAreas ? [...areaProblems] : []
  if (commit === 'quorum' && regions.length <= 2 && witness === null)
    problems.push({
      path: ['regions'],
      message:
        regions.length === 2
          ? 'two regions with commit: quorum need a witness to keep a majority when one fails. Set topology.witness to a name such as w, add a third region, or use commit: async.'
          : 'commit: quorum needs three regions, or two and a witness. For a single region, use commit: async.',
    })
  if (!hasExplicitAreas && areaProblems.length > 0)
    problems.push({
      path: ['regions'],
      message: `the default client areas (${areasText(areas)}) refer to a region that is not in this list. Set topology.areas, for example to { na: ${regionAt(regions, 0)} }.`,
    })
  return problems
}

const areasText = (areas: Topology['areas']): string =>
  siteEntries(areas)
    .map((pair) => pair.join(': '))
    .join(', ')

/** Tolerates an invalid `home`, so that its error message can list the valid regions. */
const anyHome = topologyShape.shape.home.catch(regionAt(standardLayout.regions, 0))
const partialRunbook = z.object({
  topology: topologyShape.pick(checkedKeys).extend({ home: anyHome }).strip().prefault({}),
})

/** Fills in the defaults that depend on the topology: `home`, `load.from` and the settings implied by the pattern. */
export function applyTopologyDefaults(root: unknown): unknown {
  const parsed = partialRunbook.safeParse(root)
  if (!parsed.success) return root
  const { regions, areas } = parsed.data.topology
  const { topology, load } = root as { readonly topology?: object; readonly load?: unknown }
  const home = 'home' in (topology ?? {}) ? parsed.data.topology.home : regionAt(regions, 0)
  const isBlock = typeof load === 'object' && load !== null && !Array.isArray(load)
  return {
    ...(root as object),
    topology: { home: regions[0], ...settingsImpliedByPattern({ ...parsed.data.topology, home }), ...topology },
    ...(isBlock ? { load: { from: siteKeys(areas), ...load } } : {}),
  }
}

/**
 * Adds topology problems and unknown site names to a runbook's schema problems.
 * @param root the file as plain data
 * @param found the schema problems
 */
export function withSiteProblems(root: unknown, found: readonly SchemaProblem[]): readonly Problem[] {
  const parsed = partialRunbook.safeParse(root)
  if (!parsed.success) return found
  const { topology } = parsed.data
  const { topology: block } = root as { readonly topology?: object }
  const siteProblems = topologyProblems(topology, 'areas' in (block ?? {}))
  const topologyErrors = (
    siteProblems.length > 0 ? siteProblems : [...linkProblems(topology), ...placementProblems(topology)]
  ).map((each) => ({
    ...each,
    path: ['topology', ...each.path],
  }))
  if (topologyErrors.length > 0) return [...found, ...topologyErrors]
  // A misspelled key may be the one that defines the sites, so errors about unknown sites would be misleading.
  const isMisspelt = ({ atKey, path }: Problem): boolean =>
    atKey === true && (path.length === 1 || path[0] === 'topology')
  if (found.some(isMisspelt)) return found
  const reported = new Set(found.map(({ path }) => formatPath(path)))
  const unknown = textsIn(root, []).flatMap((text): Problem[] => {
    const problem = reported.has(formatPath(text.path)) ? null : unknownAt(topology, text)
    return problem === null ? [] : [{ path: text.path, ...problem }]
  })
  return [...found.map((each) => ({ ...each, expected: insertSiteNames(topology, each.expected) })), ...unknown]
}
