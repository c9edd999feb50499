// The fault kinds that only the reference stack supports.
import type { FaultHandlers } from '#chaos/library.ts'
import { backupsDeleted, badBackup } from './backup-faults.ts'
import { badDelete, badDeploy } from './operator-errors.ts'
import { clockSkew } from '#chaos/faults/clock-skew.ts'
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

export const referenceFaults: FaultHandlers = {
  'replication-lag': replicationLag,
  'postgres-crash': postgresCrash,
  'disk-full': diskFull,
  'disk-loss': diskLoss,
  'clock-skew': clockSkew,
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
