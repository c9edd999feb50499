// The reference stack's part of `status`: roles and epochs from the controllers, sizes and capacity.
import { electorateOf } from '#protocol/layout.ts'
import type { ControllerStatus } from '#services/shared/reference/controller.ts'
import type { DataSet } from '#services/shared/reference/data-set.ts'
import { hasObjectStores } from '#services/shared/reference/hosts.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import type { Region } from '#protocol/sites.ts'
import { readWorldCapacity, type WorldCapacity } from '../control/capacity.ts'
import { type DataSetView, dataSetViews, ordersView, type ReferenceWorld } from '../control/data-set-view.ts'
import { describeDiskLoss } from '../control/disk-loss.ts'
import { type PendingOperation, readPendingOperations } from '../control/pending-operations.ts'
import { queryController } from '../control/query-status.ts'
import { readStandbyRegions } from '../control/sizes.ts'
import { unmetArchiveConditions } from '../control/view-world.ts'
import { readRecoveryStatus, type RecoveryStatus } from './recovery-status.ts'

const timeoutMs = 2500

export interface Controllers {
  readonly topology: ReferenceTopology
  /** Status of each controller, including a witness. If one does not respond, `status` is null and `reason` is set. */
  readonly controllers: readonly {
    readonly region: Region
    readonly status: ControllerStatus | null
    readonly reason: string | null
  }[]
  /** Controller statuses for each additional data set. */
  readonly others: readonly {
    readonly dataSet: DataSet
    readonly controllers: Controllers['controllers']
  }[]
}

export interface ReferenceDetails extends Controllers {
  /** Regions that the provisioner has set to standby size. Empty if the WAN is unreachable. */
  readonly standbys: readonly Region[]
  /** Object store problems of the first data set. Empty if it has no primary. */
  readonly unarchived: readonly string[]
  /** Recovery advice for each data set that has lost too many disks. */
  readonly diskLoss: readonly string[]
  /** One entry for each data set. Empty without object stores. */
  readonly recovery: readonly RecoveryStatus[]
  /** Null if the WAN is unreachable. */
  readonly pending: readonly PendingOperation[] | null
  /** Capacity of the stores. Null if the WAN is not running. */
  readonly room: WorldCapacity | null
}

/** @param world null if it is unreachable for `reason` */
export async function readReferenceDetails(
  topology: ReferenceTopology,
  world: ReferenceWorld | null,
  reason: string,
): Promise<ReferenceDetails> {
  if (world === null) {
    const controllers = electorateOf(topology).map((region) => ({ region, status: null, reason }))
    return {
      topology,
      controllers,
      others: [],
      standbys: [],
      unarchived: [],
      diskLoss: [],
      recovery: [],
      room: null,
      pending: null,
    }
  }
  const [diskLoss, all, room, recovery, standbys, pending] = await Promise.all([
    Promise.all(dataSetViews(world).map(async (view) => (await describeDiskLoss(view)) ?? [])),
    readControllers(world),
    readWorldCapacity(world),
    Promise.all(
      (hasObjectStores(topology) ? dataSetViews(world) : []).map((view) => readRecoveryStatus(view, timeoutMs)),
    ),
    readStandbyRegions(world).catch(() => []),
    readPendingOperations(world).catch(() => null),
  ])
  const primary = all.controllers.find(({ status }) => status?.holdsEpoch === true)?.status?.epoch?.primary ?? null
  const unarchived = primary === null ? [] : await unmetArchiveConditions(ordersView(world), primary)
  return { ...all, diskLoss: diskLoss.flat(), standbys, unarchived, recovery, room, pending }
}

async function readControllers(world: ReferenceWorld): Promise<Controllers> {
  const [first, ...others] = await Promise.all(
    dataSetViews(world).map(async (view) => ({ dataSet: view.dataSet, controllers: await controllersOf(view) })),
  )
  return { topology: world.topology, controllers: first?.controllers ?? [], others }
}

function controllersOf(view: DataSetView): Promise<Controllers['controllers']> {
  return Promise.all(electorateOf(view.topology).map((region) => controllerOf(view, region)))
}

async function controllerOf(view: DataSetView, region: Region): Promise<Controllers['controllers'][number]> {
  try {
    return { region, status: await queryController(view, region, timeoutMs), reason: null }
  } catch (error) {
    return { region, status: null, reason: (error as Error).message }
  }
}
