// Paths in the Postgres container. Everything outside `volume` is part of the image.
import { type DataSet, portsOf } from '#services/shared/reference/data-set.ts'
import type { Region } from '#schema/topology/sites.ts'

export const paths = {
  volume: '/var/lib/firedrill/postgres',
  template: '/var/lib/postgresql/template',
  /** Settings of every cluster. */
  settings: '/etc/firedrill/postgresql.conf',
  programs: '/usr/lib/postgresql/17/bin',
  sockets: '/var/run/postgresql',
  /** Socket directory of the replication proxy. */
  link: '/var/run/firedrill-link',
} as const

/** Name, port and paths of one data set's Postgres cluster. */
export type Cluster = Readonly<{
  /** The `cluster_name`, which appears in process titles. */
  name: string
  port: number
  /** Parent directory of all paths below. */
  folder: string
  data: string
  /** A new copy is built in `dataNext`. The old data moves to `dataPrevious` during the swap. */
  dataNext: string
  dataPrevious: string
  agent: string
  state: string
  /** Main configuration file, which includes the others. */
  config: string
  settings: string
  services: string
  hostRules: string
  storeCertificate: string
  exports: string
}>

export function clusterOf(region: Region, dataSet: DataSet): Cluster {
  const isFirst = dataSet.place === 0
  const folder = isFirst ? paths.volume : `${paths.volume}/more/${dataSet.name}`
  const agent = `${folder}/agent`
  return {
    name: isFirst ? region : `${region}-${dataSet.name}`,
    port: portsOf(dataSet).postgres,
    folder,
    data: `${folder}/data`,
    dataNext: `${folder}/data.next`,
    dataPrevious: `${folder}/data.previous`,
    agent,
    state: `${agent}/state.json`,
    config: `${agent}/cluster.conf`,
    settings: `${agent}/postgres.conf`,
    services: `${agent}/pg_service.conf`,
    hostRules: `${agent}/pg_hba.conf`,
    storeCertificate: `${agent}/store.pem`,
    exports: `${folder}/exports`,
  }
}
