// Measures how much data a drill had, because a PASS says little about a system with far more.
import type { Observer } from '#extensions/observer.ts'
import { includesTarget, type Service } from '#schema/topology/service.ts'
import { listServices } from '#world/registry.ts'
import { type ContainerWorld, hasContainers } from '#world/running-world.ts'

/** Prints the allocated KiB of the mounts, and of the files that are newer than the container. */
const script = String.raw`
cd /proc/1/root 2>/dev/null || cd /
since=$1; shift
{
  find . -xdev -mindepth 1 ! -newerct "@$since" -prune -o -type f -printf '%k\n'
  for mount; do find ".$mount" -xdev -type f -printf '%k\n'; done
} 2>/dev/null | awk '{ sum += $1 } END { print sum + 0 }'`

async function measureBytes(world: ContainerWorld, store: Service): Promise<number> {
  const { mounts, createdMs } = await world.storageOf(store)
  const paths = mounts.filter(({ isWritable }) => isWritable).map(({ path }) => path)
  const { stdout } = await world.execWithTools(store, ['sh', '-c', script, 'sh', String(createdMs / 1000), ...paths])
  return 1024 * Number(stdout)
}

/** A store that the drill has left stopped cannot be measured. */
async function measureLargest(world: ContainerWorld, stores: readonly Service[]): Promise<number> {
  const running = (await world.containers().catch(() => [])).filter(({ state }) => state === 'running')
  const measured = stores.filter((store) => includesTarget(running, store))
  return Math.max(0, ...(await Promise.all(measured.map((store) => measureBytes(world, store).catch(() => 0)))))
}

export const dataSizeObserver: Observer = {
  start({ world }) {
    if (!hasContainers(world)) return Promise.resolve(undefined)
    const stores = listServices(world.topology).filter(
      ({ role, product, kind }) => kind !== 'pod' && (role === 'replica' || product !== undefined),
    )
    let measuring: Promise<number> | undefined
    return Promise.resolve({
      readAfterLoad() {
        measuring = measureLargest(world, stores)
        return Promise.resolve({})
      },
      readAtEnd: async () => ({ largestStoreBytes: await measuring }),
    })
  },
}
