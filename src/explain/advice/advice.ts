// Adds the changes that would cure each failed client to a finished journal, and so cannot change its verdict.
import type { DrillRecord } from '#judge/measure/record.ts'
import type { Advice, ClientLibraries, Remedy } from '#schema/journal/client-library.ts'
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

function adviseClient(record: DrillRecord, client: FailedClient): readonly Advice[] {
  const { runbook, evidence, logs } = record
  const libraries = librariesOf(runbook.topology)
  const product = productOf(record, client.store)
  const facts = evidence.clients?.find(({ service, store }) => service === client.service && store === client.store)
  const errors = logs.filter(({ service }) => service === client.service).map(({ text }) => text)
  const signs = { attributes: [], packages: [], ...facts, errors }
  const recognized = product === undefined ? [] : recognizeLibrary(libraries, product, signs)
  const candidates = recognized.flatMap((layers) => candidatesOf(libraries, layers, signs))
  if (candidates.length === 0) candidates.push({ library: null, remedies: [] })
  const mustFailFast = runbook.map !== undefined || client.symptoms.includes('not-optional')
  const goal = mustFailFast ? 'shortest' : appRecoveryLimitMs(runbook.objectives)

  return client.symptoms.flatMap((symptom) => {
    const options = candidates.map(({ library, remedies }) => {
      const curing = remedies.filter(({ cures }) => cures.includes(symptom))
      const { remedy, requirements } = chooseByVersion(curing, facts?.versions)
      return { library, remedy: remedy && instructionsOf(remedy, goal), requirements }
    })
    const distinct = [...new Map(options.map((option) => [JSON.stringify(option), option])).values()]
    // The general remedy is the same for every library.
    const isSpecific = distinct.some(({ remedy, requirements }) => remedy !== null || requirements.length > 0)
    const chosen = isSpecific ? distinct : distinct.slice(-1)
    return chosen.map((option) => ({ services: [client.service], symptom, isAmbiguous: chosen.length > 1, ...option }))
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
