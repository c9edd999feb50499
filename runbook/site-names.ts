// Which regions and client areas a runbook or a fault may name: the shapes take any well-formed name, and here it is held against a
// layout.
import { z } from 'zod'
import { endsOf, readTarget, servicesNamed } from '#protocol/fault-target.ts'
import { servicesOf } from '#chaos/proof/targets.ts'
import {
  areasOf,
  entriesOf,
  hasObjectStores,
  isArea,
  isRegion,
  isSite,
  type Layout,
  namesOf,
  regionAt,
  sitesOf,
  standardLayout,
} from '#protocol/layout.ts'
import { areaWords, regionWords } from '#protocol/sites.ts'
import { topology as topologyShape, type Topology } from '#protocol/topology.ts'
import { leastDiskBytes } from '#protocol/values.ts'
import { linkProblems } from './link-problems.ts'
import { pathText, type Path } from './method.ts'
import { impliedBy, patternProblems } from './pattern-problems.ts'
import { placementProblems } from './placement-problems.ts'
import type { Problem } from './problems.ts'

type Told = Pick<Problem, 'expected' | 'found'>

const oneOf = (names: readonly string[]): string => `one of ${names.join(', ')}`

/** What a shape expects, with the names that there are. */
export function withNames(layout: Layout, expected: string): string {
  return expected.replace(regionWords, oneOf(layout.regions)).replace(areaWords, oneOf(areasOf(layout)))
}

/** Null: there is such a region. */
export function unknownRegion(layout: Layout, name: string): Told | null {
  return isRegion(layout, name) ? null : { expected: `expected ${oneOf(layout.regions)}`, found: JSON.stringify(name) }
}

function unknownArea(layout: Layout, name: string): Told | null {
  return isArea(layout, name) ? null : { expected: `expected ${oneOf(areasOf(layout))}`, found: JSON.stringify(name) }
}

/** What a target names that a world does not have; null: nothing. */
export function unknownInTarget(layout: Layout, target: string): Told | null {
  const found = JSON.stringify(target)
  const read = readTarget(target)
  if ('region' in read)
    return isRegion(layout, read.region)
      ? null
      : { expected: `expected "${read.form} X" with X ${oneOf(layout.regions)}`, found }
  if (read.form === 'services') return unknownService(layout, target)
  const unknown = endsOf(read).find((site) => !isSite(layout, site))
  if (unknown === undefined) return null
  return { expected: `expected sites of ${sitesOf(layout).join(', ')}`, found: `${unknown} in ${found}` }
}

function unknownService(layout: Layout, target: string): Told | null {
  try {
    servicesOf(layout, target)
    return null
  } catch (error) {
    const [expected = '', found = ''] = (error as Error).message.split(', saw ')
    const lacksStores = !hasObjectStores(layout) && servicesNamed(target).some(({ service }) => service === 'objects')
    return {
      expected: lacksStores ? 'expected a world with object stores: set topology.backups to true' : expected,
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

function unknownAt(layout: Layout, { path, text }: Text): Told | null {
  const [block, key] = path
  const place = path.slice(-2).join('.')
  if (block === 'topology' && (key === 'home' || (key === 'failover-region' && path.length > 2)))
    return unknownRegion(layout, text)
  if (block === 'load' && key === 'from') return unknownArea(layout, text)
  if (place === 'action.to') return unknownRegion(layout, text)
  return place === 'fault.target' ? unknownInTarget(layout, text) : null
}

/** Several data sets share the hosts of each region, and what cuts one off, or is told of one alone, would do harm to the others. */
function dataSetProblems(
  topology: Pick<Topology, 'regions' | 'areas' | 'witness' | 'commit' | 'disk' | 'app' | 'more-data-sets'>,
): readonly Problem[] {
  const further = entriesOf(topology['more-data-sets'])
  if (further.length === 0) return []
  const path = ['more-data-sets']
  const unknown = further.flatMap(([name, home]): Problem[] => {
    const problem = unknownRegion(topology, home)
    return problem === null ? [] : [{ path: [...path, name], ...problem }]
  })
  const refused = (what: string, why: string, found: string): Problem => ({
    path,
    expected: `expected ${what} where there are several data sets: ${why}`,
    found,
  })
  return [
    ...unknown,
    ...(topology.disk !== null && topology.disk < leastDiskBytes * (further.length + 1)
      ? [
          refused(
            `a disk of ${(leastDiskBytes / 2 ** 20) * (further.length + 1)}MiB at least`,
            'they share it',
            `${topology.disk / 2 ** 20}MiB`,
          ),
        ]
      : []),
    ...(topology.commit === 'async'
      ? [refused('commit: quorum', 'the fence of commit: async cuts a whole region off', 'commit: async')]
      : []),
    ...(topology.app === null ? [] : [refused('no app of your own', 'it has one database', `app: ${topology.app}`)]),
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

/** What is wrong with how the values of a topology fit together; paths are from the topology on. */
function topologyProblems(
  topology: Pick<Topology, keyof typeof checkedKeys>,
  statesAreas: boolean,
): readonly Problem[] {
  const { regions, areas, witness, commit } = topology
  const ofAreas = entriesOf(areas).flatMap(([area, nearest]): Problem[] => {
    const path = ['areas', area]
    if (isRegion(topology, area))
      return [{ path, expected: 'expected a name that no region has', found: JSON.stringify(area), atKey: true }]
    const unknown = unknownRegion(topology, nearest)
    return unknown === null ? [] : [{ path, ...unknown }]
  })
  if (topology.attachments && topology.app !== null)
    return [
      {
        path: ['attachments'],
        expected: 'expected false beside an app of your own: only the order service has them',
        found: 'true',
      },
    ]
  const ofPattern = patternProblems(topology)
  const ofDataSets = ofPattern.length > 0 ? ofPattern : dataSetProblems(topology)
  if (ofDataSets.length > 0) return ofDataSets
  const isTaken = witness !== null && (isRegion(topology, witness) || isArea(topology, witness))
  if (isTaken)
    return [{ path: ['witness'], expected: 'expected a name that no other site has', found: JSON.stringify(witness) }]
  if (witness !== null && regions.length % 2 === 1) {
    const expected = 'expected an even number of regions beside a witness: it is there to make the votes odd'
    return [{ path: ['witness'], expected, found: `${JSON.stringify(witness)} beside ${regions.length}` }]
  }
  if (!statesAreas && ofAreas.length > 0) {
    const expected = `expected "areas" beside them, each with a region that it is near: without it they are ${areasText(areas)}`
    return [{ path: ['regions'], expected, found: regions.join(', ') }]
  }
  if (commit === 'async' || regions.length > 2 || (regions.length === 2 && witness !== null)) return ofAreas
  const expected =
    'expected three regions, or two and a witness, or commit: async: with fewer, losing one stops all writes'
  return [...ofAreas, { path: ['regions'], expected, found: `${regions.length} with commit: quorum` }]
}

const areasText = (areas: Topology['areas']): string =>
  entriesOf(areas)
    .map((pair) => pair.join(': '))
    .join(', ')

/** One that is no name is told with the names that there are. */
const anyHome = topologyShape.shape.home.catch(regionAt(standardLayout.regions, 0))
const stated = z.object({
  topology: topologyShape.pick(checkedKeys).extend({ home: anyHome }).strip().prefault({}),
})

/** What a runbook leaves out is of the world that it states: home is its first region, the load comes from all its areas, and a pattern brings its values. */
export function withSites(root: unknown): unknown {
  const parsed = stated.safeParse(root)
  if (!parsed.success) return root
  const { regions, areas } = parsed.data.topology
  const { topology, load } = root as { readonly topology?: object; readonly load?: unknown }
  const home = 'home' in (topology ?? {}) ? parsed.data.topology.home : regionAt(regions, 0)
  const isBlock = typeof load === 'object' && load !== null && !Array.isArray(load)
  return {
    ...(root as object),
    topology: { home: regions[0], ...impliedBy({ ...parsed.data.topology, home }), ...topology },
    ...(isBlock ? { load: { from: namesOf(areas), ...load } } : {}),
  }
}

/**
 * With what is said of names by the world that the runbook itself states.
 * @param root the file as plain data
 * @param found what is wrong with its shape
 */
export function withSiteProblems(root: unknown, found: readonly Problem[]): readonly Problem[] {
  const parsed = stated.safeParse(root)
  if (!parsed.success) return found
  const { topology } = parsed.data
  const { topology: block } = root as { readonly topology?: object }
  const ofSites = topologyProblems(topology, 'areas' in (block ?? {}))
  const ofTopology = (ofSites.length > 0 ? ofSites : [...linkProblems(topology), ...placementProblems(topology)]).map(
    (each) => ({
      ...each,
      path: ['topology', ...each.path],
    }),
  )
  if (ofTopology.length > 0) return [...found, ...ofTopology]
  // A misspelt key may be the one that brings what the steps name.
  const isMisspelt = ({ atKey, path }: Problem): boolean =>
    atKey === true && (path.length === 1 || path[0] === 'topology')
  if (found.some(isMisspelt)) return found
  const told = new Set(found.map(({ path }) => pathText(path)))
  const unknown = textsIn(root, []).flatMap((text): Problem[] => {
    const problem = told.has(pathText(text.path)) ? null : unknownAt(topology, text)
    return problem === null ? [] : [{ path: text.path, ...problem }]
  })
  return [...found.map((each) => ({ ...each, expected: withNames(topology, each.expected) })), ...unknown]
}
