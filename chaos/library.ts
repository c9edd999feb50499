// All kinds of faults, and the file that does each.
import { presentKind, type FaultKind } from '#protocol/faults.ts'
import type { FaultHandler } from './fault.ts'
import { backupsDeleted, badBackup } from './faults/backup-faults.ts'
import { badDelete, badDeploy } from './faults/mishaps.ts'
import { clockSkew } from './faults/clock-skew.ts'
import { cpuStarvation } from './faults/cpu-starvation.ts'
import { diskFull } from './faults/disk-full.ts'
import { diskLoss } from './faults/disk-loss.ts'
import { dnsFail } from './faults/dns-fail.ts'
import { etcdLoss } from './faults/etcd-loss.ts'
import { fenceBreak } from './faults/fence-break.ts'
import { freeze } from './faults/region-freeze.ts'
import { kafkaLoss } from './faults/kafka-loss.ts'
import { linkDegrade } from './faults/link-degrade.ts'
import { memoryLimit } from './faults/memory-limit.ts'
import { partition } from './faults/partition.ts'
import { pause } from './faults/container-pause.ts'
import { postgresCrash } from './faults/postgres-crash.ts'
import { powerLoss } from './faults/power-loss.ts'
import { processCrash } from './faults/process-crash.ts'
import { noCapacity, provisionerDown } from './faults/provisioner-faults.ts'
import { containerKill } from './faults/container-kill.ts'
import { redisEmpty } from './faults/redis-empty.ts'
import { redisHang } from './faults/redis-hang.ts'
import { replicationLag } from './faults/replication-lag.ts'

const handlers: { readonly [Kind in FaultKind]: FaultHandler<Kind> } = {
  'power-loss': powerLoss,
  partition,
  'link-degrade': linkDegrade,
  'replication-lag': replicationLag,
  'region-freeze': freeze,
  'container-pause': pause,
  'container-kill': containerKill,
  'process-crash': processCrash,
  'postgres-crash': postgresCrash,
  'cpu-starvation': cpuStarvation,
  'memory-limit': memoryLimit,
  'disk-full': diskFull,
  'disk-loss': diskLoss,
  'clock-skew': clockSkew,
  'dns-fail': dnsFail,
  'redis-empty': redisEmpty,
  'redis-hang': redisHang,
  'kafka-loss': kafkaLoss,
  'etcd-loss': etcdLoss,
  'fence-break': fenceBreak,
  'provisioner-down': provisionerDown,
  'no-capacity': noCapacity,
  'bad-delete': badDelete,
  'bad-deploy': badDeploy,
  'bad-backup': badBackup,
  'backups-deleted': backupsDeleted,
}

/** @throws RangeError for a kind that this version does not know */
export function handlerOf(kind: string): FaultHandler {
  const handler = (handlers as Readonly<Record<string, FaultHandler | undefined>>)[presentKind(kind)]
  if (handler === undefined)
    throw new RangeError(`expected a fault kind of ${Object.keys(handlers).join(', ')}, saw ${JSON.stringify(kind)}`)
  return handler
}
