// The registry of fault handlers.
import type { FaultKind } from '#protocol/faults.ts'
import type { FaultHandler } from './fault.ts'
import { backupsDeleted, badBackup } from './faults/backup-faults.ts'
import { badDelete, badDeploy } from './faults/operator-errors.ts'
import { clockSkew } from './faults/clock-skew.ts'
import { cpuStarvation } from './faults/cpu-starvation.ts'
import { diskFull } from './faults/disk-full.ts'
import { diskLoss } from './faults/disk-loss.ts'
import { dnsFail } from './faults/dns-fail.ts'
import { etcdLoss } from './faults/etcd-loss.ts'
import { fenceBreak } from './faults/fence-break.ts'
import { regionFreeze } from './faults/region-freeze.ts'
import { kafkaLoss } from './faults/kafka-loss.ts'
import { linkDegrade } from './faults/link-degrade.ts'
import { memoryLimit } from './faults/memory-limit.ts'
import { partition } from './faults/partition.ts'
import { containerPause } from './faults/container-pause.ts'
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
  'region-freeze': regionFreeze,
  'container-pause': containerPause,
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

/** @throws RangeError if the kind is unknown */
export function handlerOf(kind: string): FaultHandler {
  const handler = (handlers as Readonly<Record<string, FaultHandler | undefined>>)[kind]
  if (handler === undefined)
    throw new RangeError(`unknown fault kind ${JSON.stringify(kind)}. Use one of: ${Object.keys(handlers).join(', ')}`)
  return handler
}
