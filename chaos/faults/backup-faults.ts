// What befalls backups: one rots on the disk of a store, or all are deleted by somebody who has the store's key.
import { z } from 'zod'
import { backupBucket, deletedReply, repositoryOf, undeleteRequest } from '#protocol/backups.ts'
import { regionAt } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { allDone } from '#runtime/all-done.ts'
import { until } from '#runtime/wait.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { listBackups, takeBackup, verifyBackups } from '#world/view/backups.ts'
import { askStore, storeOf } from '#world/view/object-stores.ts'
import { between } from '#world/view/wan-calls.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { holdOn } from '../held.ts'
import { shell } from '../proof/disk-aside.ts'
import { runningNames, runningTargets } from '../proof/stores.ts'
import { nameOf, regionOf, servicesOf } from '../proof/targets.ts'

const copiedWithinMs = 60_000
/** Each version of a store is asked for. */
const deletedWithinMs = 30 * 60_000
const volume = '/var/lib/firedrill/objects'
const aside = `${volume}/whole`

export const needsBackups = {
  lacks: ({ backups }) => (backups ? null : { expected: 'expected topology.backups: true', found: 'no backups' }),
  impossible: ({ topology }) =>
    Promise.resolve(topology.backups ? null : 'the world has no backups; make one that has: --set backups=true'),
} satisfies Partial<FaultHandler>

const ofStores = {
  ...needsBackups,
  movesRole: 'never',
  touches: (layout, { target }) => servicesOf(layout, target).map(nameOf),
  strikes: (layout, { target }) => servicesOf(layout, target).map(nameOf),
} satisfies Partial<FaultHandler>

const regionsHit = ({ topology }: RunningWorld, target: string): readonly Region[] =>
  servicesOf(topology, target).map(({ site }) => regionOf(topology, site ?? ''))

async function runningStores(world: RunningWorld): Promise<readonly Region[]> {
  const running = await runningNames(world)
  return world.topology.regions.filter((region) => running.has(`objects.${region}`))
}

/** Those whose list of backups is as wanted within a minute; the others may be cut off. */
async function storesWhere(
  world: RunningWorld,
  isSo: (labels: readonly string[]) => boolean,
): Promise<readonly Region[]> {
  const all = await runningStores(world)
  const found = new Set<Region>()
  const look = async (): Promise<readonly string[]> => {
    for (const region of all.filter((each) => !found.has(each)))
      if (isSo((await listBackups(world, region)).backups.map(({ label }) => label))) found.add(region)
    return all.filter((each) => !found.has(each))
  }
  await until(look, copiedWithinMs, new AbortController().signal)
  return all.filter((each) => found.has(each))
}

/** The largest file of a backup is kept aside as it is, with its name; then bytes in the middle of it are changed. */
const rot = (folder: string): string =>
  `set -e; file=$(ls -S ${folder}/bundle/* | head -n 1); mkdir ${aside}.next; cp "$file" ${aside}.next/content
  echo "$file" > ${aside}.next/name; mv ${aside}.next ${aside}
  yes rotten | head -c 512 | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc status=none`
const unrot = `set -e; if [ -d ${aside} ]; then cat ${aside}/content > "$(cat ${aside}/name)"; fi; rm -rf ${aside} ${aside}.next`

/** Those of the stores that run and have the damage. */
async function rotten(world: RunningWorld, target: string): Promise<readonly string[]> {
  const running = await runningNames(world)
  const stores = servicesOf(world.topology, target).filter((each) => running.has(nameOf(each)))
  const seen = await Promise.all(stores.map((store) => world.exec(store, ['test', '-d', aside])))
  return stores.filter((_, index) => seen[index]?.exitCode === 0).map(nameOf)
}

export const badBackup: FaultHandler<'bad-backup'> = {
  ...ofStores,
  summary: 'a backup is taken, and some of its bytes rot on the disks of these object stores',
  expected: (_, spec) => `nothing, until somebody verifies or restores the newest backup in ${spec.target}`,
  holds: (layout, target) => servicesOf(layout, target).map(holdOn('disk')),
  detail: () => ({}),

  async inject(world, { target }) {
    const stores = await runningTargets(world, target)
    const { epoch, label } = await takeBackup(world, 'incr')
    await storesWhere(world, (labels) => labels.includes(label))
    const { name } = world.dataSet
    const folder = `${volume}/buckets/${backupBucket}/${repositoryOf(name, epoch)}/backup/${name}/${label}`
    return between(world, () => Promise.all(stores.map((store) => shell(world, store, rot(folder)))))
  },

  async prove(world, { target }) {
    const running = await runningStores(world)
    const hit = regionsHit(world, target).filter((region) => running.includes(region))
    if (hit.length === 0) throw new FaultUnproven(`expected a store of ${target} to run, saw none`)
    const seen = hit.map(async (region) => {
      const damaged = (await verifyBackups(world, region)).backups.find(({ flaw }) => flaw !== null)
      if (damaged === undefined) throw new FaultUnproven(`expected a damaged backup in objects.${region}, saw none`)
      return `objects.${region}: backup ${damaged.label} is damaged (${damaged.flaw})`
    })
    return (await Promise.all(seen)).join('; ')
  },

  async lookCloser(world, { target }) {
    return (await rotten(world, target)).length > 0 ? null : `no store of ${target} that runs has the damage`
  },

  async heal(world, { target }) {
    // One that is dead holds up no other, and is healed when it runs again.
    await allDone(servicesOf(world.topology, target).map((store) => shell(world, store, unrot)))
  },

  async isHealed(world, { target }) {
    return (await rotten(world, target)).length === 0 ? `the backup in ${target} has its own bytes again` : null
  },
}

const regionHit = (world: RunningWorld, target: string): Region => regionAt(regionsHit(world, target), 0)

function deletedIn(world: RunningWorld, target: string, detail: unknown): Promise<z.infer<typeof deletedReply>> {
  const path = `/deleted?since=${undeleteRequest.parse(detail).since}`
  return askStore(world, regionHit(world, target), { method: 'GET', path, reply: deletedReply }, deletedWithinMs)
}

export const backupsDeleted: FaultHandler<'backups-deleted'> = {
  ...ofStores,
  summary: 'ransomware deletes all that an object store holds; the heal brings it back from the locked versions',
  expected: (_, spec) =>
    `${spec.target} refuses to remove any version; the deletes are copied, and no store lists a backup`,
  holds: () => ['broken:backups'],
  flaws: (layout, { target }) =>
    servicesOf(layout, target).length === 1
      ? []
      : [
          {
            key: 'target',
            expected: 'expected one store: replication copies its deletes',
            found: JSON.stringify(target),
          },
        ],
  detail: () => ({}),

  async survey(world, { target }) {
    await runningTargets(world, target)
    return { since: (await storeOf(world, regionHit(world, target))).newest }
  },

  inject(world, { target }) {
    const call = { method: 'POST', path: '/delete-all', reply: z.unknown() } as const
    return between(world, () => askStore(world, regionHit(world, target), call, deletedWithinMs))
  },

  async prove(world, { target, detail }) {
    const without = await storesWhere(world, (labels) => labels.length === 0)
    if (!without.includes(regionHit(world, target)))
      throw new FaultUnproven(`expected no backup in ${target}, saw some`)
    const { keys, kept } = await deletedIn(world, target, detail)
    return `${keys} objects are deleted, and no backup is listed in region ${without.join(', ')}; the lock has kept the versions of ${kept}`
  },

  async lookCloser(world, { target }) {
    return (await listBackups(world, regionHit(world, target))).backups.length === 0 ? null : `${target} lists a backup`
  },

  async heal(world, { target, detail }) {
    const call = { method: 'POST', path: '/undelete', body: undeleteRequest.parse(detail), reply: z.unknown() } as const
    await askStore(world, regionHit(world, target), call, deletedWithinMs)
  },

  async isHealed(world, { target, detail }) {
    if ((await deletedIn(world, target, detail)).keys > 0) return null
    const { backups } = await listBackups(world, regionHit(world, target))
    return `no object is deleted any more, and ${target} lists ${backups.length === 1 ? '1 backup' : `${backups.length} backups`}`
  },
}
