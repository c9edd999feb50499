// Advice for a client library had one snippet, instead of a list of changes.
import { ofFirstJournals } from './journals.ts'

interface Remedy {
  limitation?: string
  where: string
  snippet: string
  server: string | null
  notes: string[]
  docs: string
  tested: boolean
}

function changeOf({ limitation, where, snippet, server, notes, docs, tested }: Remedy): object {
  const sentences = [limitation ?? [], 'Use the following code.', tested ? [] : 'firedrill has not tested this.']
  const code = { workaround: limitation !== undefined, where, snippet, server: server ?? undefined, notes }
  return { change: sentences.flat().join(' '), docs, code }
}

export const journalAdvice = ofFirstJournals<{ advice?: { remedy?: Remedy | null }[] }>(({ advice = [] }) => {
  for (const entry of advice) {
    // Neither the store nor the origin of the image was recorded. With these values, a report mentions neither.
    Object.assign(entry, { store: '', isPackaged: false, changes: entry.remedy ? [changeOf(entry.remedy)] : [] })
    delete entry.remedy
  }
})
