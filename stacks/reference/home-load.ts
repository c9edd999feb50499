// Divides a runbook's load among the data sets.
import { homesOf } from '#services/shared/reference/data-set.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { areasUsing } from '#services/shared/reference/users.ts'
import type { Runbook } from '#protocol/runbook.ts'
import { divideRates } from '#protocol/runbook-load.ts'
import type { Region } from '#protocol/sites.ts'

/** The part of the load that goes to the data set with this home. An area sends its full rate to each set it uses. */
export function loadForHome(
  { load, topology }: Pick<Runbook<ReferenceTopology>, 'load' | 'topology'>,
  home: Region,
): Runbook['load'] {
  const users = areasUsing(topology, home, homesOf(topology))
  const from = load.from.filter((area) => users.includes(area))
  return from.length === load.from.length
    ? load
    : { ...load, from, ...divideRates(load, from.length, load.from.length) }
}
