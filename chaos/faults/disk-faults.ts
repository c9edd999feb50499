// Faults of the real disks under a service's volumes (src/schema/topology/disks.ts).
import { claimOn } from '#schema/faults/claims.ts'
import { defaultDiskSize, type Disk, type DiskState, isSpared } from '#schema/topology/disks.ts'
import type { FaultSpec } from '#schema/faults/faults.ts'
import { includesTarget, shortName, type Target, targetName } from '#schema/topology/service.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Fault, FaultImpossible, FaultUnproven } from '../fault.ts'
import { regionsOfServices, servicesOf, targetableServices } from '../proof/targets.ts'
import { offDisksEvidence } from '../proof/unsynced.ts'
import { containerKill } from './container-kill.ts'

function namesOf({ topology }: ContainerWorld, targets: readonly Target[]): string {
  return targets.map((target) => shortName(targetableServices(topology), target)).join(', ')
}

function describeDisks(world: ContainerWorld, disks: readonly Disk[]): string {
  return disks.map(({ path, users }) => `${path} of ${namesOf(world, users)}`).join(' and ')
}

/** @param verb the fault's effect, such as `erased` */
async function describeImpact(world: ContainerWorld, target: string, verb: string): Promise<string> {
  const targets = servicesOf(world.topology, target)
  const disks = await world.disks.list(targets)
  const spared = disks.filter((disk) => isSpared(disk, targets))
  const affected = disks.filter((disk) => !spared.includes(disk))
  const description = `${verb} ${describeDisks(world, affected)}`
  return spared.length === 0 ? description : `${description}; spared the shared ${describeDisks(world, spared)}`
}

async function readDisks(world: ContainerWorld, target: string): Promise<readonly DiskState[]> {
  const targets = servicesOf(world.topology, target)
  return (await world.disks.state(targets)).filter((disk) => !isSpared(disk, targets))
}

/** Explains why a fault would miss a target's data, or damage another service's. Null if it would do neither. */
async function findUnsuitableVolume(world: ContainerWorld, { target }: FaultSpec): Promise<string | null> {
  const targets = servicesOf(world.topology, target)
  for (const service of targets) {
    const name = namesOf(world, [service])
    const disks = await world.disks.list([service])
    if (disks.length === 0)
      return `${name} has no writable volume that only its region uses. Put its data in one, or target another service`
    const affected = disks.filter((disk) => !isSpared(disk, targets))
    for (const { path, users } of affected.length > 0 ? affected : disks) {
      const others = users.filter((user) => !includesTarget(targets, user))
      if (others.length > 0) return `${name} shares ${path} with ${namesOf(world, others)}. Target them together`
    }
  }
  return null
}

function diskFault(kind: string) {
  return {
    kind,
    examples: [{ target: 'postgres.b' }],
    impliedSetting: `disks=${defaultDiskSize}`,
    ...offDisksEvidence(servicesOf),
    missingSetting: ({ disks }) => (disks === undefined ? 'real disks, such as disks: 1GiB' : null),
    impossible: findUnsuitableVolume,
    async prepare(world, spec) {
      const reason = await findUnsuitableVolume(world, spec)
      if (reason !== null) throw new FaultImpossible(`cannot inject ${kind}: ${reason}`)
    },
    affectedRegions: regionsOfServices,
    generate(random, topology) {
      const services = targetableServices(topology)
      const members = services.filter(({ hasVolume, role }) => hasVolume ?? role === 'replica')
      const target = targetName(random.pick(members.length > 0 ? members : services))
      return { spec: { kind, target }, lastsMs: random.between(2000, 7000, 500) }
    },
    takesMs: { inject: 2000, heal: 2000 },
  } satisfies Partial<Fault>
}

/** The behavior of a fault that keeps disks in a condition while their services run. */
function conditionFault(steps: {
  readonly condition: DiskState['condition']
  /** Precedes the list of disks in the proof. */
  readonly evidence: string
  apply(world: ContainerWorld, targets: readonly Target[]): Promise<void>
  undo(world: ContainerWorld, targets: readonly Target[]): Promise<void>
}) {
  const { condition } = steps
  async function findUnaffected(world: ContainerWorld, target: string): Promise<string | null> {
    const disk = (await readDisks(world, target)).find((candidate) => candidate.condition !== condition)
    return disk === undefined ? null : `${describeDisks(world, [disk])} is ${disk.condition}, not ${condition}`
  }
  return {
    claims: (topology, target) => servicesOf(topology, target).map(claimOn('disk')),
    inject: (world, { target }) => world.wan.time(() => steps.apply(world, servicesOf(world.topology, target))),

    async prove(world, { target }) {
      const problem = await findUnaffected(world, target)
      if (problem !== null) throw new FaultUnproven(problem)
      return describeImpact(world, target, steps.evidence)
    },

    probeEnded: (world, { target }) => findUnaffected(world, target),

    async heal(world, entry, claimOwners) {
      await steps.undo(world, servicesOf(world.topology, entry.target))
      await containerKill.heal(world, entry, claimOwners)
    },

    async isHealed(world, entry, claimOwners) {
      const running = await containerKill.isHealed(world, entry, claimOwners)
      if (running === null) return null
      const disks = await readDisks(world, entry.target)
      return disks.some((disk) => disk.condition === condition) ? null : `${running}; no disk is ${condition}`
    },
  } satisfies Partial<Fault>
}

export const diskFull: Fault = {
  ...diskFault('disk-full'),
  summary: "fill a service's disks; healing frees the space, and starts the service if it has exited",
  ...conditionFault({
    condition: 'full',
    evidence: 'no space is left on',
    apply: (world, targets) => world.disks.fill(targets),
    undo: (world, targets) => world.disks.free(targets),
  }),
}

export const diskStall: Fault = {
  ...diskFault('disk-stall'),
  summary: "block all writes to a service's disks while it keeps running; healing lets them complete",
  ...conditionFault({
    condition: 'frozen',
    evidence: 'the kernel has frozen',
    apply: (world, targets) => world.disks.freeze(targets),
    undo: (world, targets) => world.disks.thaw(targets),
  }),
}

export const diskError: Fault = {
  ...diskFault('disk-error'),
  summary: "fail all I/O on a service's disks; healing restarts the service with only the data that it had synced",
  ...conditionFault({
    condition: 'cut',
    evidence: 'all I/O fails on',
    apply: (world, targets) => world.disks.cut(targets),
    async undo(world, targets) {
      // A heal is repeated, and must not kill a service that is recovering.
      if ((await world.disks.state(targets)).every(({ condition }) => condition !== 'cut')) return
      // ext4 recovers from an aborted journal only when it is mounted again.
      await world.kill(targets)
      await world.disks.restore(targets)
    },
  }),
}

export const diskLoss: Fault = {
  ...containerKill,
  ...diskFault('disk-loss'),
  offers: () => ({ 'Erase the disk': {} }),
  options: {},
  summary: 'kill a service and erase its disks; healing restarts it with empty volumes',
  describe: (_, { target }) => `${target}: killed immediately; it restarts with empty volumes`,

  async inject(world, { target }) {
    const targets = servicesOf(world.topology, target)
    const description = await world.wan.time(() => world.kill(targets))
    await world.disks.wipe(targets)
    return description
  },

  async prove(world, entry) {
    return `${await containerKill.prove(world, entry)}; ${await describeImpact(world, entry.target, 'erased')}`
  },
}
