// Moves the values of keys that no longer exist into a table.
import { addTable, ofFirstJournals } from './journals.ts'

const faultFlags = {
  keptNames: 'The names of the killed services still resolved.',
  keptAddresses: 'The killed services kept their IP addresses.',
  deletesData: 'A read that found nothing counted as failed until the heal.',
}

interface RemovedKeys {
  owner?: string | null
  parameters?: Record<string, string | number | boolean>
  phaseErrorMs?: number | null
  finalObservation?: { watchedMs: number; waitedMs: number }
  faults: ({ id: string } & Partial<Record<keyof typeof faultFlags, boolean>>)[]
  regions?: { refusedWrites: { service: string; text: string; count: number }[] }
}

export const journalRemovedKeys = ofFirstJournals<RemovedKeys>((journal) => {
  const { owner, parameters = {}, phaseErrorMs, finalObservation, faults, regions } = journal
  const rows: [string, string][] = []
  if (owner) rows.push(['Owner', owner])
  for (const [name, value] of Object.entries(parameters)) rows.push([`Parameter ${name}`, String(value)])
  if (phaseErrorMs) rows.push(['Error of each phase boundary', `±${phaseErrorMs} ms`])
  if (finalObservation !== undefined) {
    rows.push(['Load after the last fault, command or heal', `${finalObservation.watchedMs} ms`])
    rows.push(['Load after the last step', `${finalObservation.waitedMs} ms`])
  }
  for (const fault of faults)
    for (const [flag, text] of Object.entries(faultFlags))
      if (Reflect.get(fault, flag) === true) rows.push([`Fault ${fault.id}`, text])
  for (const { service, text, count } of regions?.refusedWrites ?? [])
    rows.push([`Refused writes of the idle standby ${service}`, `${count} × ‹${text}›`])
  addTable(journal, 'Further results', rows)
  // 0 means that no size was measured. The key also marks the journal as migrated, so this migration comes last.
  journal.largestStoreBytes = 0
})
