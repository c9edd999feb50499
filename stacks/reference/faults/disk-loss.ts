import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { electorateOf, isElector, majorityOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { type Target, targetName } from '#protocol/service.ts'
import { type Fault, FaultUnproven, runningContainerNames, servicesOf } from '#harness/plugin.ts'
import { servicesTarget } from '#protocol/faults.ts'
import { claimOn } from '#protocol/claims.ts'
import { parseOrDefault } from '#protocol/fault-target.ts'
import { type DataSetView, proveInEachDataSet, type ReferenceWorld } from '../control/data-set-view.ts'
import { readObjectStoreStatus } from '../control/object-stores.ts'
import { findPrimary, nodeStatus, storeLoss } from './stores.ts'
import type { LostDiskScripts } from './lost-disk.ts'
import { checkMemberRecovered } from './etcd-loss.ts'

const aside = 'lost'

function folderOf({ service }: Target): string {
  return `/var/lib/firedrill/${service}`
}

/**
 * Script that moves all data into the `lost` folder, replacing the data from any earlier disk loss. It first stops the
 * container's other processes, which would otherwise leave partial files on the emptied disk.
 */
const putAside = (folder: string): string =>
  `set -e; cd ${folder}; rm -rf ${aside}; mkdir ${aside}; kill -s STOP -- -1; for each in *; do [ "$each" = ${aside} ] || mv "$each" ${aside}/; done`
const scripts = (target: Target): LostDiskScripts => ({
  putAside: putAside(folderOf(target)),
  hasData: `ls -A ${folderOf(target)} | grep -qv '^${aside}$'`,
  deleteOldData: `rm -rf ${folderOf(target)}/${aside}`,
})

/** Returns evidence once the node is fully rebuilt, or is up with no primary to rebuild from; otherwise null. */
async function nodeIsBack(view: DataSetView, region: Region): Promise<string | null> {
  const status = await nodeStatus(view, region)
  if (status === null) return null
  if (!status.empty && status.consistent)
    return status.responsive ? `Postgres of region ${region} has a complete copy` : null
  if ((await findPrimary(view)) !== null) return null
  return `the agent of region ${region} responds; its disk is empty, and there is no primary to rebuild from`
}

async function isBack(
  world: ReferenceWorld,
  { service, site }: Target,
  running: ReadonlySet<string>,
): Promise<string | null> {
  if (site === null || !isElector(world.topology, site)) return null
  if (service === 'objects')
    return readObjectStoreStatus(world, site).then(() => `the object store of region ${site} responds`)
  return service === 'etcd'
    ? checkMemberRecovered(world, site, running)
    : proveInEachDataSet(world, site, (view) => nodeIsBack(view, site))
}

function targetsSeveralEtcdMembers(target: string): boolean {
  const named = new Set(target.split(/, ?/).filter((name) => name.startsWith('etcd')))
  return ['etcd', 'etcd.*', 'etcd.others'].some((name) => named.has(name)) || named.size > 1
}

export const diskLoss: Fault<ReferenceTopology> = {
  ...storeLoss({ disk: scripts, checkRecovered: isBack }),
  kind: 'disk-loss',
  target: servicesTarget(['postgres', 'etcd', 'objects'], '"postgres.a", "postgres.*", "etcd.b" or "objects.a"').refine(
    (text) => !targetsSeveralEtcdMembers(text),
    'expected at most one etcd member (losing more disks could destroy committed epochs)',
  ),
  examples: [{ target: 'postgres.b' }, { target: 'etcd.c' }],
  summary: 'kill a Postgres node, etcd member or object store; healing restarts it with an empty disk',
  // etcd can replace a member only if the remaining members form a majority.
  validate(topology, { target }) {
    const members = electorateOf(topology).length
    const isOfEtcd = parseOrDefault(() => servicesOf(topology, target), []).some(({ service }) => service === 'etcd')
    if (!isOfEtcd || members - 1 >= majorityOf(topology)) return []
    const expected = 'expected three members at least for a lost disk of etcd: the others must be a majority'
    return [{ key: 'target', expected, found: `${JSON.stringify(target)} with ${members}` }]
  },
  // Only one etcd member may lose its disk at a time. A second loss could destroy committed data and block all failovers.
  claims: (topology, target) => [
    ...servicesOf(topology, target).map(claimOn('dead')),
    ...(servicesOf(topology, target).some(({ service }) => service === 'etcd') ? ['member:etcd' as const] : []),
  ],

  async prove(world, { target }) {
    const names = new Set(servicesOf(world.topology, target).map(targetName))
    const alive = [...(await runningContainerNames(world))].filter((each) => names.has(each))
    if (alive.length > 0) throw new FaultUnproven(`could not kill ${target}; still running: ${alive.join(', ')}`)
    return `${[...names].join(', ')}: killed, and its data removed`
  },

  takesMs: { inject: 1000, heal: 2000 },
}
