// Adds the changes that would cure each failed client to a finished journal, and so cannot change its verdict.
import type { DrillRecord } from '#harness/measure/record.ts'
import type { Advice } from '#schema/client-library.ts'
import type { Journal } from '#schema/journal.ts'
import { librariesOf } from './libraries.ts'
import { type Layers, recognizeLibrary } from './recognize.ts'
import { type FailedClient, findFailedClients, productOf } from './symptoms.ts'

function recognize(record: DrillRecord, client: FailedClient): readonly Layers[] {
  const { runbook, evidence, logs } = record
  const product = productOf(record, client.store)
  if (product === undefined) return []
  const facts = evidence.clients?.find(({ service, store }) => service === client.service && store === client.store)
  const errors = logs.filter(({ service }) => service === client.service).map(({ text }) => text)
  const signs = { attributes: [], packages: [], ...facts, errors }
  return recognizeLibrary(librariesOf(runbook.topology), product, signs)
}

function adviseClient(record: DrillRecord, client: FailedClient): readonly Advice[] {
  const recognized = recognize(record, client)
  return client.symptoms.flatMap((symptom) => {
    const advisers = recognized.map((layers) => layers.find(({ advice }) => symptom in advice) ?? layers[0])
    // The general remedy is the same for every library.
    const hasRemedy = advisers.some((library) => library?.advice[symptom])
    const libraries = new Set(hasRemedy ? advisers : [advisers.at(-1)])
    return [...libraries].map((library) => ({
      services: [client.service],
      symptom,
      library: library?.name ?? null,
      isAmbiguous: libraries.size > 1,
      remedy: library?.advice[symptom] ?? null,
    }))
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
