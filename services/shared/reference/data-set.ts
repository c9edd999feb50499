// A data set is the unit of failover: it has one primary at a time. All data sets of a world share the same hosts and
// use different ports (contributing/protocol.md#data-sets).
import { z } from 'zod'
import { ports, type Region } from '#schema/topology/sites.ts'
import { servicePorts } from '../ports.ts'

export type DataSet = Readonly<{
  name: string
  /** The primary region in normal operation. */
  home: Region
  /** Zero-based index among the world's data sets. */
  place: number
}>

/** The data set that every world has. */
export const firstDataSet = 'orders'

/** These names would collide with a JavaScript property or a DNS name. */
const reservedNames: readonly string[] = ['constructor', 'dns']

export const dataSetName = z
  .string()
  .regex(/^[a-z][a-z0-9]{0,11}$/, 'expected a name of 1 to 12 lower-case letters and digits, starting with a letter')
  .refine((name) => !reservedNames.includes(name), `expected a name that is not reserved (${reservedNames.join(', ')})`)
  .refine((name) => name !== firstDataSet, `expected a name other than ${firstDataSet}, which is the built-in data set`)
export const maxAdditionalDataSets = 3

/** The topology settings that define the data sets. */
export interface DataSetSettings {
  readonly home: Region
  /** The home region of each additional data set, by name. */
  readonly 'more-data-sets': Readonly<Record<string, Region>>
}

export function builtInDataSet({ home }: Pick<DataSetSettings, 'home'>): DataSet {
  return { name: firstDataSet, home, place: 0 }
}

export function dataSetsOf(settings: DataSetSettings): readonly DataSet[] {
  const others = Object.entries(settings['more-data-sets']).map(([name, home], index) => ({
    name,
    home,
    place: index + 1,
  }))
  return [builtInDataSet(settings), ...others]
}

export function homesOf(settings: DataSetSettings): readonly Region[] {
  return dataSetsOf(settings).map(({ home }) => home)
}

export type Ports = Readonly<Record<keyof typeof ports | keyof typeof servicePorts, number>>

const portStride = 100

/** The ports of a data set. Shared services (etcd, Redis, Kafka, DNS, heartbeats, the gateway) have fixed ports. */
export function portsOf({ place }: Pick<DataSet, 'place'>): Ports {
  const shift = portStride * place
  return {
    ...ports,
    ...servicePorts,
    app: ports.app + shift,
    postgres: servicePorts.postgres + shift,
    control: ports.control + shift,
  }
}

/** The prefix of the data set's Kafka topic names. */
export function topicPrefixOf({ name, place }: DataSet): string {
  return place === 0 ? '' : `${name}-`
}
