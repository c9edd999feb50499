// A data set is what has one primary at a time. All data sets of a world live on the same hosts, and each has ports of its own there
// (docs/decisions/009).
import { z } from 'zod'
import type { Placement } from './placement.ts'
import { ports, type Region, siteWord } from './sites.ts'

export type DataSet = Readonly<{
  name: string
  /** The region that is its primary when all is well. */
  home: Region
  /** The regions that hold it, home among them, in the order of the world's. */
  replicas: readonly Region[]
  /** Among those of its world, from 0. */
  place: number
}>

/** The data set that every world has. */
export const firstDataSet = 'orders'

/** Folders of a drill, a name in DNS, and one of JavaScript's. */
const taken: readonly string[] = ['constructor', 'dns', 'exports', 'logs']

export const dataSetName = z
  .string()
  .regex(new RegExp(`^${siteWord}$`), 'expected a name of 1 to 12 lower-case letters and digits, a letter first')
  .refine((name) => !taken.includes(name), `expected another name than ${taken.join(', ')}: these mean something else`)
  .refine(
    (name) => name !== firstDataSet,
    `expected another name than ${firstDataSet}: that data set is always there, at home`,
  )
export const mostFurtherDataSets = 3

/** What a topology says of its data sets. */
export interface StatedDataSets {
  readonly regions: readonly Region[]
  readonly home: Region
  /** Each with its home, in their order. */
  readonly 'more-data-sets': Readonly<Record<string, Region>>
  /** Of those that are not in every region. */
  readonly replicas?: Placement | undefined
}

/** The one that every world has, in every region. */
export function firstOf({ home, regions }: Pick<StatedDataSets, 'home' | 'regions'>): DataSet {
  return { name: firstDataSet, home, replicas: regions, place: 0 }
}

export function dataSetsOf(stated: StatedDataSets): readonly DataSet[] {
  const others = Object.entries(stated['more-data-sets']).map(([name, home], index) => {
    const replicas = stated.regions.filter((region) => stated.replicas?.[name]?.includes(region) ?? true)
    return { name, home, replicas, place: index + 1 }
  })
  return [firstOf(stated), ...others]
}

export function homesOf(stated: StatedDataSets): readonly Region[] {
  return dataSetsOf(stated).map(({ home }) => home)
}

/** Those that a region holds. */
export function heldIn(dataSets: readonly DataSet[], region: Region): readonly DataSet[] {
  return dataSets.filter(({ replicas }) => replicas.includes(region))
}

export type Ports = Readonly<Record<keyof typeof ports, number>>

const portsApart = 100

/** Where the processes of a data set listen. Those that serve all of them (etcd, Redis, Kafka, DNS, heartbeats, the gateway) have one place. */
export function portsOf({ place }: Pick<DataSet, 'place'>): Ports {
  const shift = portsApart * place
  return {
    ...ports,
    app: ports.app + shift,
    glb: ports.glb + shift,
    postgres: ports.postgres + shift,
    control: ports.control + shift,
  }
}

/** What the names of its topics begin with, in every region's Kafka. */
export function topicPrefixOf({ name, place }: DataSet): string {
  return place === 0 ? '' : `${name}-`
}
