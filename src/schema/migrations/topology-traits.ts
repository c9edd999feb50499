// The topology, which the record and the journal both contain, had no traits, and `accept` was called `ignore`.
import { ofFirstJournals } from './journals.ts'
import type { Migration } from './migration.ts'
import type { FormerRecord } from './records.ts'

interface ExternalSystem {
  hosts?: string[]
  maxRate: number
  maxLoad: number
  variables?: object
  changingRequests?: string[]
  environment?: string
}

interface SecondRegion {
  pattern: string
  replicated: string[]
  copies: object[]
  intervalMs: number
}

interface Topology {
  external?: ExternalSystem
  secondRegion?: SecondRegion
  hasManualFailover?: true
  instances?: { service: string; isGenerated?: boolean }[]
  ignore?: object
  acceptedLosses?: string[]
}

/** The time that a copy or a dump was allowed to take. */
const copyMs = 5000

function externalTraits(system: ExternalSystem): object {
  const { hosts, maxRate, maxLoad, changingRequests = [], environment, variables = {}, ...external } = system
  return {
    hasNoContainers: true,
    cannotBeReset: true,
    hasScriptedFaults: true,
    endpoints: hosts,
    changingRequests,
    rateLimit: { maxRate, maxLoad },
    environmentName: environment,
    external: { ...external, variables },
  }
}

function regionTraits({ pattern, replicated, copies, intervalMs }: SecondRegion, { instances = [] }: Topology): object {
  const names = instances.filter(({ isGenerated }) => !isGenerated).map(({ service }) => service)
  const twinned = names.filter((name) => names.includes(`${name}-b`))
  return {
    hasManualFailover: true,
    rebuildsFormerPrimary: true,
    replacesConnections: true,
    laggingStores: replicated,
    backupWithinMs: pattern === 'backup' || copies.length > 0 ? intervalMs + copyMs : undefined,
    standbyServices: Object.fromEntries(twinned.map((name) => [name, `${name}-b`])),
  }
}

function migrateTopology(topology: Topology): void {
  const { external, secondRegion, ignore, acceptedLosses } = topology
  if (external !== undefined) Object.assign(topology, externalTraits(external))
  if (secondRegion !== undefined) Object.assign(topology, regionTraits(secondRegion, topology))
  if ((ignore ?? acceptedLosses) === undefined) return
  const emptyLists = { errors: [], dependencies: [], pages: [], tables: [] }
  Object.assign(topology, { accept: { ...emptyLists, ...ignore, parts: acceptedLosses ?? [] } })
  delete topology.ignore
  delete topology.acceptedLosses
}

export const journalTopology = ofFirstJournals<{ topology: Topology }>(({ topology }) => migrateTopology(topology))

export const recordTopology: Migration<FormerRecord> = {
  from: 3,
  recognizes({ runbook }) {
    const { external, secondRegion, hasManualFailover, ignore, acceptedLosses }: Topology = runbook.topology
    const lacksRegionTraits = secondRegion !== undefined && hasManualFailover === undefined
    return lacksRegionTraits || (external?.hosts ?? ignore ?? acceptedLosses) !== undefined
  },
  migrate: ({ runbook }) => migrateTopology(runbook.topology),
}
