// Adds the changes that would cure each failed client to a finished journal, and so cannot change its verdict.
import type { DrillRecord } from '#judge/measure/record.ts'
import { DependencyMap } from '#judge/measure/services/dependencies.ts'
import { type Advice, type ClientLibraries, isDamage, type Remedy } from '#schema/journal/client-library.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { appRecoveryLimitMs } from '#schema/runbook/runbook.ts'
import { librariesOf } from './libraries.ts'
import { type Layers, prefer, recognizeLibrary, showsUse, type Signs } from './recognize.ts'
import { chooseByVersion, instructionsOf } from './remedies.ts'
import { type FailedClient, findFailedClients, productOf } from './symptoms.ts'

/** A library that the app may use, and the remedies that fit one of its drivers. */
interface Candidate {
  readonly library: string | null
  readonly remedies: readonly Remedy[]
}

/** The app configures its outermost library, so a lower one advises only if that has no remedy for the driver. */
function candidatesOf(libraries: ClientLibraries, [top, ...lower]: Layers, signs: Signs): readonly Candidate[] {
  const { name: library, remedies } = top!
  if (lower.length === 0) return [{ library, remedies: remedies.filter(({ drivers }) => drivers === undefined) }]
  const candidates = prefer(lower, (driver) => showsUse(signs, driver))
    .map((driver) => remedies.filter(({ drivers }) => drivers?.some((id) => libraries[id] === driver) ?? true))
    .flatMap((fitting) => (fitting.length > 0 ? { library, remedies: fitting } : []))
  return candidates.length > 0 ? candidates : candidatesOf(libraries, lower, signs)
}

/** The `databases` of a library that calls another service. */
const anyService = 'service'

/** A job library runs at both ends of its queue, so a worker's program also identifies the library of a publisher. */
function signsOf({ evidence, logs }: DrillRecord, { service, store }: FailedClient, libraries: ClientLibraries): Signs {
  const callers = evidence.clients?.filter((facts) => facts.store === store) ?? []
  const { attributes = [], packages = [] } = callers.find((facts) => facts.service === service) ?? {}
  const programs = Object.values(libraries)
    .filter(({ recognize }) => recognize.packages.some((name) => packages.includes(name)))
    .flatMap(({ recognize }) => recognize.processes.map((name) => `process/${name}`))
    .filter((program) => callers.some((facts) => facts.packages.includes(program)))
  const errors = logs.filter((line) => line.service === service).map(({ text }) => text)
  return { attributes, errors, packages: [...packages, ...programs] }
}

function adviseClient(record: DrillRecord, client: FailedClient): readonly Advice[] {
  const { runbook, evidence } = record
  const libraries = librariesOf(runbook.topology)
  const product = client.protocol ?? productOf(record, client.store)
  const facts = evidence.clients?.find(({ service, store }) => service === client.service && store === client.store)
  const signs = signsOf(record, client, libraries)
  const recognized = recognizeLibrary(libraries, product ?? anyService, signs)
  // Many packages bring an RPC library with them, which need not be the client of this service.
  const isInDoubt = product === undefined && !recognized.some(([top]) => showsUse(signs, top!))
  const candidates = recognized.flatMap((layers) => candidatesOf(libraries, layers, signs))
  if (candidates.length === 0 || isInDoubt) candidates.push({ library: null, remedies: [] })
  const { workers: all } = new DependencyMap(evidence.services?.services ?? [], evidence.traffic ?? [])
  const isWorker = all.includes(client.service)
  const mustFailFast =
    runbook.map !== undefined || client.symptoms.some((symptom) => ['not-optional', 'no-fallback'].includes(symptom))
  const goal = mustFailFast ? 'shortest' : appRecoveryLimitMs(runbook.objectives)

  return client.symptoms.flatMap((symptom) => {
    const options = candidates.map(({ library, remedies }) => {
      const fitting = remedies.filter(({ cures, workers }) => cures.includes(symptom) && (isWorker || !workers))
      const curing = prefer(fitting, ({ workers }) => workers)
      const { remedy, requirements } = chooseByVersion(curing, facts?.versions)
      return { library, remedy: remedy && instructionsOf(remedy, goal), requirements }
    })
    const distinct = [...new Map(options.map((option) => [JSON.stringify(option), option])).values()]
    // The general remedy is the same for every library.
    const isSpecific = distinct.some(({ remedy, requirements }) => remedy !== null || requirements.length > 0)
    const chosen = isSpecific ? distinct : distinct.slice(-1)
    // The diagnosis already has the general remedy for damaged data.
    return chosen
      .filter(({ remedy, requirements }) => !isDamage(symptom) || remedy !== null || requirements.length > 0)
      .map((option) => ({ services: [client.service], symptom, isAmbiguous: chosen.length > 1, ...option }))
  })
}

/** Services that need the same change share an entry. */
export function withAdvice(journal: Journal, record: DrillRecord): Journal {
  const entries = findFailedClients(record, journal).flatMap((client) => adviseClient(record, client))
  if (entries.length === 0) return journal
  const groups = Map.groupBy(entries, (entry) => JSON.stringify({ ...entry, services: null }))
  const advice = [...groups.values()].map((same) => ({
    ...same[0]!,
    services: [...new Set(same.flatMap(({ services }) => services))],
  }))
  return { ...journal, advice }
}
