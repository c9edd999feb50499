// Divides a runbook's load among the data sets.
import { homesOf } from '#services/shared/reference/data-set.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { areasUsing } from '#services/shared/reference/users.ts'
import type { Runbook } from '#protocol/runbook.ts'
import type { Region } from '#protocol/sites.ts'
import { loadFromAreas } from '#protocol/data-set.ts'

/** The part of the load that goes to the data set with this home. */
export function loadForHome(
  { load, topology }: Pick<Runbook<ReferenceTopology>, 'load' | 'topology'>,
  home: Region,
): Runbook['load'] {
  return loadFromAreas(load, areasUsing(topology, home, homesOf(topology)))
}
