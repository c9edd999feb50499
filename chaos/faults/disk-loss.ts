// A Postgres, a member of etcd or an object store dies by kill -9 and comes back with an empty disk.
import { z } from 'zod'
import { electorateOf, isElector, majorityOf } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { shownInEach } from '#world/view/by-data-set.ts'
import { storeOf } from '#world/view/object-stores.ts'
import { findPrimary, nodeStatus } from '../proof/containers.ts'
import { type AsideScripts, shell, startWithout } from '../proof/disk-aside.ts'
import { memberIsBack } from './etcd-loss.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { backWords, holdOn, nothingHeld, released } from '../held.ts'
import { containersStay } from '../proof/sight.ts'
import { runningNames, runningTargets } from '../proof/stores.ts'
import { nameOf, regionsOfServices, servicesOf, unlessUnread } from '../proof/targets.ts'
import { between } from '#world/view/wan-calls.ts'

const lossDetail = z.object({ target: z.string() })
const aside = 'lost'

function folderOf({ service }: Target): string {
  return `/var/lib/firedrill/${service}`
}

/** Everything but what an earlier loss has left; in a loop, since there may be nothing. */
const putAside = (folder: string): string =>
  `set -e; cd ${folder}; rm -rf ${aside}; mkdir ${aside}; for each in *; do [ "$each" = ${aside} ] || mv "$each" ${aside}/; done`
const scripts = (target: Target): AsideScripts => ({
  isHere: `ls -A ${folderOf(target)} | grep -qv '^${aside}$'`,
  forget: `rm -rf ${folderOf(target)}/${aside}`,
})

/** A sentence once the node is a complete copy of the primary, or would be if there were one; null before. */
async function nodeIsBack(world: RunningWorld, region: Region): Promise<string | null> {
  const status = await nodeStatus(world, region)
  if (status === null) return null
  if (!status.empty && status.consistent)
    return status.responsive ? `Postgres of region ${region} has a complete copy` : null
  if ((await findPrimary(world)) !== null) return null
  return `the agent of region ${region} answers; its disk is empty, and there is no primary to fill it from`
}

async function isBack(
  world: RunningWorld,
  { service, site }: Target,
  running: ReadonlySet<string>,
): Promise<string | null> {
  if (site === null || !isElector(world.topology, site)) return null
  if (service === 'objects') return storeOf(world, site).then(() => `the object store of region ${site} answers`)
  return service === 'etcd'
    ? memberIsBack(world, site, running)
    : shownInEach(world, site, (view) => nodeIsBack(view, site))
}

export const diskLoss: FaultHandler<'disk-loss'> = {
  summary: 'a Postgres, a member of etcd or an object store dies by kill -9 and comes back with an empty disk',
  expected: (_, spec) =>
    `${spec.target} is gone with its data; with an empty disk it counts for nothing until it has been filled from those that are left`,
  touches: (layout, spec) => servicesOf(layout, spec.target).map(nameOf),
  hits: regionsOfServices,
  takesDisks: true,
  // What a majority of members has acknowledged would be gone for good.
  flaws(layout, { target }) {
    const members = electorateOf(layout).length
    const isOfEtcd = unlessUnread(() => servicesOf(layout, target), []).some(({ service }) => service === 'etcd')
    if (!isOfEtcd || members - 1 >= majorityOf(layout)) return []
    const expected = 'expected three members at least for a lost disk of etcd: the others must be a majority'
    return [{ key: 'target', expected, found: `${JSON.stringify(target)} with ${members}` }]
  },
  // A second member without its disk would take what a majority of them has acknowledged: no epoch could be taken any more.
  holds: (layout, target) => [
    ...servicesOf(layout, target).map(holdOn('dead')),
    ...(servicesOf(layout, target).some(({ service }) => service === 'etcd') ? ['member:etcd' as const] : []),
  ],

  detail: (_, spec) => ({ target: spec.target }),

  async inject(world, entry) {
    const targets = await runningTargets(world, lossDetail.parse(entry.detail).target)
    return between(world, async () => {
      await Promise.all(targets.map((each) => shell(world, each, putAside(folderOf(each)))))
      await world.kill(targets)
    })
  },

  async prove(world, entry) {
    const { target } = lossDetail.parse(entry.detail)
    const names = new Set(servicesOf(world.topology, target).map(nameOf))
    const alive = [...(await runningNames(world))].filter((each) => names.has(each))
    if (alive.length > 0) throw new FaultUnproven(`expected ${target} to be dead, saw ${alive.join(', ')} run`)
    return `${[...names].join(', ')}: dead, its data put aside`
  },

  endedIn: (layout, entry, sight) =>
    containersStay(servicesOf(layout, lossDetail.parse(entry.detail).target), 'dead', sight),

  async heal(world, entry, held = nothingHeld) {
    const targets = released(servicesOf(world.topology, lossDetail.parse(entry.detail).target), 'dead', held)
    await startWithout(world, targets, scripts)
  },

  async isHealed(world, entry, held = nothingHeld) {
    const running = await runningNames(world)
    const all = servicesOf(world.topology, lossDetail.parse(entry.detail).target)
    const seen = await Promise.all(
      released(all, 'dead', held).map((each) => isBack(world, each, running).catch(() => null)),
    )
    return backWords(seen, all, 'dead', held)
  },
}
