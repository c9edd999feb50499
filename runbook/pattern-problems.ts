// Whether a pattern fits the rest of a topology, and the load of a runbook.
import { homesOf, mostFurtherDataSets } from '#protocol/data-set.ts'
import { patterns, usualPattern } from '#protocol/patterns/patterns.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import { areasUsing } from '#protocol/users.ts'
import { valueWord } from '#world/topology-difference.ts'
import { loadOn } from './load-plan.ts'
import { pathText } from './method.ts'
import type { Problem } from './problems.ts'

type Patterned = Pick<Topology, 'pattern' | 'regions' | 'areas' | 'witness' | 'home' | 'commit' | 'more-data-sets'>

type Implying = Pick<Topology, 'pattern' | 'regions' | 'home'>

function impliesTooMany(topology: Implying): boolean {
  const further = patterns[topology.pattern].implies?.(topology)['more-data-sets'] ?? {}
  return Object.keys(further).length > mostFurtherDataSets
}

/** The values that come with a topology's pattern. None for more data sets than a world can have: that is told of the pattern. */
export function impliedBy(topology: Implying): Readonly<Record<string, unknown>> {
  return impliesTooMany(topology) ? {} : (patterns[topology.pattern].implies?.(topology) ?? {})
}

/** Where a pattern can't be, as the end of a sentence; null: it can. */
function misfit(topology: Patterned): string | null {
  const { standby, usersHaveHomes } = patterns[topology.pattern]
  const { regions } = topology
  if (standby === null && usersHaveHomes !== true) return null
  if (regions.length === 1) return 'in a world of one region: it has no standby'
  if (standby !== null && Object.keys(topology['more-data-sets']).length > 0)
    return 'beside more-data-sets: a region has one size for all of them'
  if (usersHaveHomes !== true) return null
  if (impliesTooMany(topology))
    return `in a world of more than ${mostFurtherDataSets + 1} regions: it can't have a data set for each`
  if (topology.commit === 'async') return `where commit is async, since ${topology.pattern} needs commit: quorum`
  const homes = homesOf(topology)
  const lonely = homes.find((home) => regions.includes(home) && areasUsing(topology, home, homes).length === 0)
  if (lonely === undefined) return null
  return `where no client area is near region ${lonely}: it would be home to nobody; give it one in "areas"`
}

/** Paths are from the topology on. */
export function patternProblems(topology: Patterned): readonly Problem[] {
  const { pattern } = topology
  const where = misfit(topology)
  if (where !== null)
    return [{ path: ['pattern'], expected: `expected ${usualPattern} ${where}`, found: JSON.stringify(pattern) }]
  return Object.entries(impliedBy(topology)).flatMap(([key, value]) => {
    const [wanted, found] = [valueWord(value), valueWord(Reflect.get(topology, key))]
    const expected = `expected ${wanted}, as pattern ${pattern} needs it: leave ${key} out`
    return wanted === found ? [] : [{ path: [key], expected, found: found || 'none' }]
  })
}

/** A data set without load has no figures. */
export function unusedHomes({ topology, load }: Runbook): readonly Problem[] {
  return homesOf(topology).flatMap((home, _, homes) => {
    const areas = areasUsing(topology, home, homes)
    if (areas.some((area) => load.from.includes(area))) return []
    const expected = `expected ${areas.join(' or ')} among them: in ${topology.pattern} nobody else uses region ${home}`
    return [{ path: ['load', 'from'], expected, found: load.from.join(', ') }]
  })
}

/** Where users have homes, each data set is judged with its share of the load. Of problems at one place the first is told. */
export function ofEachHome(runbook: Runbook, problemsOf: (share: Runbook) => readonly Problem[]): readonly Problem[] {
  const { topology } = runbook
  if (patterns[topology.pattern].usersHaveHomes !== true) return problemsOf(runbook)
  if (unusedHomes(runbook).length > 0) return []
  const all = homesOf(topology).flatMap((home) => {
    const load = loadOn(runbook, home)
    const share = `; region ${home} gets ${Number(load.rate.toPrecision(3))}/s of the load`
    return problemsOf({ ...runbook, load, topology: { ...topology, home } }).map((each) =>
      Object.assign({}, each, { found: `${each.found}${share}` }),
    )
  })
  return all.filter(({ path }, index) => all.findIndex((each) => pathText(each.path) === pathText(path)) === index)
}
