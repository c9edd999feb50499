// Where things lie in the container. The volume is /var/lib/firedrill/postgres; all else comes with the image.
import { type DataSet, portsOf } from '#protocol/data-set.ts'
import type { Region } from '#protocol/sites.ts'

export const paths = {
  volume: '/var/lib/firedrill/postgres',
  template: '/var/lib/postgresql/template',
  /** Settings of every cluster. */
  settings: '/etc/firedrill/postgresql.conf',
  programs: '/usr/lib/postgresql/17/bin',
  sockets: '/var/run/postgresql',
  /** Where walreceivers find the way to their sources. */
  link: '/var/run/firedrill-link',
} as const

/** The Postgres cluster of one data set, and all that its agent keeps beside it. */
export type Cluster = Readonly<{
  /** In the titles of its processes. */
  name: string
  port: number
  /** Everything below lies in it. */
  folder: string
  data: string
  /** A copy or base backup that isn't complete yet, and what it replaces. */
  dataNext: string
  dataPrevious: string
  agent: string
  state: string
  /** Read first, and names the others. */
  config: string
  settings: string
  services: string
  hostRules: string
  /** Says into which repository Postgres archives; it is there only while that is the one of its epoch. */
  archiveConfig: string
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
    archiveConfig: `${agent}/pgbackrest.conf`,
    storeCertificate: `${agent}/store.pem`,
    exports: `${folder}/exports`,
  }
}
