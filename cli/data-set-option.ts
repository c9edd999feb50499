// `--data-set`: which of a world's data sets an order is for.
import { Option } from 'commander'
import { printable } from '#protocol/names.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { byDataSet } from '#world/view/by-data-set.ts'

export function dataSetOption(): Option {
  return new Option('--data-set <name>', 'only this one (default: every data set that it would move)')
}

/** @throws EnvironmentError if the world has no data set of that name */
export function viewsCalled(
  world: RunningWorld,
  name: string | undefined,
  option = '--data-set',
): readonly RunningWorld[] {
  const views = byDataSet(world)
  if (name === undefined) return views
  const named = views.filter(({ dataSet }) => dataSet.name === name)
  if (named.length > 0) return named
  const known = views.map(({ dataSet }) => dataSet.name).join(', ')
  throw new EnvironmentError(`${option}: expected one of ${known}, saw ${printable(JSON.stringify(name))}`)
}
