// Fills a Postgres node's disk (topology `disk: SIZE`). The WAN or the host's uplink also mounts that file system, so it
// can be filled and emptied even if Postgres hangs or cannot start.
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { hostOfSite } from '#protocol/hosts.ts'
import { isRegion } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { uplinkOf, wanTarget } from '#protocol/service.ts'
import { type Fault, FaultUnproven, inspectContainers, servicesOf } from '#harness/plugin.ts'
import { claimOn, describeClaims, noClaims, unclaimedTargets } from '#protocol/claims.ts'
import { servicesTarget } from '#protocol/faults.ts'
import { diskFolder } from '../deployment/compose-entries.ts'
import { checkPostgresRecovered } from './stores.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'

const filler = 'firedrill-filler'
const oneByte = 'firedrill-one-byte'

const filling = `dd if=/dev/zero of=${filler} bs=1M oflag=append conv=notrunc 2>/dev/null`
/** Refills any space that Postgres has freed, then tries to write one more byte, which must fail. */
const proving = `${filling}; dd if=/dev/zero of=${oneByte} bs=1 count=1; stat -f -c 'free %f' .; rm -f ${oneByte}`
const emptying = `rm -f ${filler} ${oneByte}`
const statusScript = `stat -f -c 'free %f' .; [ ! -e ${filler} ] && echo emptied`

async function onDisk(world: ReferenceWorld, region: Region, script: string): Promise<string> {
  const host = hostOfSite(world.topology, region)
  const mounter = host === undefined ? wanTarget : uplinkOf(host)
  const { stdout, stderr } = await world.exec(mounter, ['sh', '-c', `cd ${diskFolder(region)} && { ${script}; }`])
  return `${stdout}${stderr}`.trim()
}

function regionsOf(topology: ReferenceTopology, target: string): readonly Region[] {
  return servicesOf(topology, target).flatMap(({ site }) => (site !== null && isRegion(topology, site) ? [site] : []))
}

export const diskFull: Fault<ReferenceTopology> = {
  kind: 'disk-full',
  target: servicesTarget(['postgres'], '"postgres.a"'),
  examples: [{ target: 'postgres.b' }],
  summary:
    'fill a Postgres disk (requires `disk: SIZE` in the topology); healing frees the space and restarts Postgres',

  affectedRegions: regionsOf,
  missingSetting: ({ disk }) => (disk === null ? 'a disk size, such as disk: 512MiB' : null),
  claims: (topology, target) => servicesOf(topology, target).map(claimOn('disk')),

  inject(world, { target }) {
    return world.wan.time(() =>
      Promise.all(regionsOf(world.topology, target).map(async (each) => onDisk(world, each, filling))),
    )
  },

  async prove(world, { target }) {
    for (const region of regionsOf(world.topology, target)) {
      const output = await onDisk(world, region, proving)
      if (!/free 0$/m.test(output) || !/No space left on device/.test(output))
        throw new FaultUnproven(`the disk of postgres.${region} is not full: ${output}`)
    }
    return `${target}: writing one more byte fails (no space left on device), and no block is free`
  },

  // Check for the filler file instead of free space, because a crashing Postgres may release some blocks.
  async probeEnded(world, entry) {
    for (const region of regionsOf(world.topology, entry.target))
      if (/^emptied$/m.test(await onDisk(world, region, statusScript)))
        return `the disk of postgres.${region} was freed externally`
    return null
  },

  async heal(world, { target }, claimOwners = noClaims) {
    await Promise.all(regionsOf(world.topology, target).map(async (each) => onDisk(world, each, emptying)))
    await world.start(unclaimedTargets(servicesOf(world.topology, target), 'dead', claimOwners))
  },

  async isHealed(world, { target }, claimOwners = noClaims) {
    const targets = servicesOf(world.topology, target)
    const free = unclaimedTargets(unclaimedTargets(targets, 'dead', claimOwners), 'paused', claimOwners)
    if ((await inspectContainers(world, free)).some(({ state }) => state !== 'running')) return null
    for (const region of regionsOf(world.topology, target)) {
      const output = await onDisk(world, region, statusScript)
      if (/free 0$/m.test(output) || !/^emptied$/m.test(output)) return null
      if (free.some(({ site }) => site === region) && (await checkPostgresRecovered(world, region)) === null)
        return null
    }
    return `${target}: its disk has free space, and Postgres is back${describeClaims(targets, 'dead', claimOwners)}`
  },
}
