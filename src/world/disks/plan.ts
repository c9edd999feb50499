// Moves the volumes of a compose file to real disks, and adds the container that keeps their devices.
import { clockFolder } from '#schema/faults/clock-skew.ts'
import {
  type ComposeEntry,
  composeKey,
  type StackComposeFile,
  type WorldAllocation,
} from '#schema/world/compose-file.ts'
import { type Disk, diskKeeper } from '#schema/topology/disks.ts'
import type { Service, Target } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { escapeDollars } from '#util/json-strings.ts'
import { listServices } from '../registry.ts'

/** The keeper's label with every `PlannedDisk` as JSON. */
export const planLabel = 'firedrill.disks'
export const selfTestDisk = 'self-test'

export interface PlannedDisk extends Disk {
  /** The containers that write to the disk. `path` is its mount point in the first of them. */
  readonly writers: readonly Target[]
}

type Mount = Readonly<{ source?: string | undefined; target: string; read_only?: boolean }>
type MountSettings = Readonly<{ volumes?: readonly (Mount | string)[]; volumes_from?: readonly string[] }>

export const volumeName = (world: string, key: string): string => `firedrill-${world}_${key}`

/**
 * The driver options of a disk's volume. The device path leads through the process of the keeper, the container that
 * owns the loop device. It therefore disappears with the keeper, whereas /dev/loopN could by then belong to another
 * disk.
 */
export function volumeOptions(dockerRoot: string, world: string, disk: string): Record<string, string> {
  return { type: 'ext4', device: `${dockerRoot}/volumes/${volumeName(world, 'disk-images')}/_data/devices/${disk}` }
}

function mountsOf(file: StackComposeFile, key: string): readonly Mount[] {
  const { volumes = [], volumes_from: inherited = [] }: MountSettings = file.services[key] ?? {}
  const own = volumes.map((mount) => {
    if (typeof mount !== 'string') return mount
    const [source, target = '', mode] = mount.split(':')
    return { source, target, read_only: mode === 'ro' }
  })
  return [...own, ...inherited.flatMap((other) => mountsOf(file, other.split(':')[0]!))]
}

/**
 * Selects the volumes that get a real disk. A volume that is used outside a single region represents network storage,
 * and remains an ordinary volume. A tmpfs is also left unchanged.
 */
function planDisks(topology: Topology, file: StackComposeFile): readonly PlannedDisk[] {
  const targetOf = ({ user: { site, service } }: { user: Service }): Target => ({ site, service })
  const mounts = listServices(topology)
    .filter(({ kind }) => kind === 'stack')
    .flatMap((user) => mountsOf(file, composeKey(user)).map((mount) => ({ ...mount, user })))
    .filter(({ target }) => target !== clockFolder)
  return Object.entries(file.volumes).flatMap(([name, volume]) => {
    const uses = mounts.filter(({ source }) => source === name)
    const writes = uses.filter((mount) => mount.read_only !== true)
    const [first] = writes
    if (first === undefined || 'driver_opts' in volume || name === file.seeds?.volume) return []
    if (uses.some(({ user }) => user.site === null || user.site !== first.user.site)) return []
    const isCopy = file.seeds?.paths[name] !== undefined
    return { name, isCopy, path: first.target, users: uses.map(targetOf), writers: writes.map(targetOf) }
  })
}

/** Moves the volumes to real disks. Without `disks` in the topology, it only removes `seeds`. Pure. */
export function withDisks(topology: Topology, allocation: WorldAllocation, stated: StackComposeFile): StackComposeFile {
  const { seeds, ...file } = stated
  if (topology.disks === undefined) return file
  const { world } = allocation
  const disks = planDisks(topology, stated)
  const labels = { failover_role: diskKeeper.role }
  const volumes: Record<string, ComposeEntry> = {
    ...file.volumes,
    'disk-images': { labels, name: volumeName(world, 'disk-images') },
  }
  for (const { name } of disks) {
    const options = volumeOptions('${FIREDRILL_DOCKER_ROOT}', world, name)
    volumes[name] = { ...volumes[name], name: volumeName(world, name), driver_opts: options }
  }
  const keeper = keeperEntry(allocation, topology.disks, disks, seeds)
  return { ...file, volumes, services: { ...file.services, [composeKey(diskKeeper)]: keeper } }
}

export function keeperEntry(
  { world, creationId }: WorldAllocation,
  diskBytes: number,
  disks: readonly PlannedDisk[],
  seeds?: StackComposeFile['seeds'],
) {
  const names = [selfTestDisk, ...disks.map(({ name }) => name)]
  const keeper = {
    command: escapeDollars(['firedrill-disks', 'keep', ...names.map((name) => `${name}:${seeds?.paths[name] ?? ''}`)]),
    environment: { FIREDRILL_WORLD: world, FIREDRILL_CREATION_ID: creationId, FIREDRILL_DISK_BYTES: diskBytes },
    labels: { [planLabel]: JSON.stringify(disks) },
    network_mode: 'none',
    // DAC_OVERRIDE is needed to read the disks' initial files (the seeds). Loop devices have the major number 7.
    cap_add: ['MKNOD', 'DAC_OVERRIDE'],
    devices: ['/dev/loop-control:/dev/loop-control'],
    device_cgroup_rules: ['b 7:* rwm'],
    volumes: ['disk-images:/images'],
  }
  if (seeds !== undefined) keeper.volumes.push(`${seeds.volume}:/seeds:ro`)
  return keeper
}
