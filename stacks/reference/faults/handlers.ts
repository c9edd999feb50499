// The fault kinds that only the reference stack supports.
import { clockSkew } from '#chaos/faults/clock-skew.ts'
import type { Fault } from '#chaos/fault.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { backupsDeleted, badBackup } from './backup-faults.ts'
import { badDelete, badDeploy } from './operator-errors.ts'
import { diskFull } from './disk-full.ts'
import { diskLoss } from './disk-loss.ts'
import { etcdLoss } from './etcd-loss.ts'
import { fenceBreak } from './fence-break.ts'
import { kafkaLoss } from './kafka-loss.ts'
import { postgresCrash } from './postgres-crash.ts'
import { noCapacity, provisionerDown } from './provisioner-faults.ts'
import { redisEmpty } from './redis-empty.ts'
import { redisHang } from './redis-hang.ts'
import { replicationLag } from './replication-lag.ts'

export const referenceFaults: readonly Fault<ReferenceTopology>[] = [
  replicationLag,
  postgresCrash,
  diskFull,
  diskLoss,
  clockSkew,
  redisEmpty,
  redisHang,
  kafkaLoss,
  etcdLoss,
  fenceBreak,
  provisionerDown,
  noCapacity,
  badDelete,
  badDeploy,
  badBackup,
  backupsDeleted,
]
