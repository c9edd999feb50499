// The tables of lost writes, which need the operations as well as the journal.
import { formatLossWindow } from '#judge/measure/format.ts'
import { formatMs } from '#schema/values.ts'
import { formatMetric, lostIds, storeLosses } from '../format/format-metrics.ts'
import { clockOf } from '../format/clock.ts'
import type { ReportInput } from '../report-input.ts'
import type { ReportTable } from './content.ts'

function lossTable({ journal }: ReportInput): ReportTable {
  return {
    title: 'Data loss',
    note: 'Acknowledged writes that the final reads did not find. The window runs from the oldest lost ack to the next fault or command, or to the newest lost ack if that is later. Its range extends to the neighboring writes that were not lost.',
    columns: ['store', 'lost', 'window'],
    rows: storeLosses(journal).map(({ name: store, ...loss }) => [
      store,
      formatMetric(journal, `rpo.${store}.lostCount`, loss.lostCount),
      formatMetric(journal, `rpo.${store}.windowMs`, loss.windowMs, () => formatLossWindow(loss)),
    ]),
  }
}

const maxLostWrites = 500

function lostWriteList({ journal, lostWrites }: ReportInput): ReportTable {
  const keys = lostIds(journal)
  const { zero, secondsOf } = clockOf(journal)
  const rows = keys.slice(0, maxLostWrites).map((key) => {
    const write = lostWrites.get(key)
    const ack = write === undefined ? '' : formatMs(secondsOf(write.doneNs) * 1000)
    return [key, write?.area ?? '', write?.node ?? 'not reported', { text: ack, why: null }]
  })
  const rest = keys.length > rows.length ? ` The other ${keys.length - rows.length} are in journal.json.` : ''
  const note = `Times are from ${zero}.${rest}`
  const columns = ['key', 'area', 'node', 'acknowledged']
  return { title: `Lost writes: ${keys.length}`, note, columns, rows }
}

function idList(title: string, ids: readonly string[]): ReportTable {
  const note = ids.length > maxLostWrites ? `The other ${ids.length - maxLostWrites} are in journal.json.` : ''
  return {
    title: `${title}: ${ids.length}`,
    note,
    columns: ['write'],
    rows: ids.slice(0, maxLostWrites).map((id) => [id]),
  }
}

/** Empty if no write is affected. */
export function lossTables(input: ReportInput): readonly ReportTable[] {
  const { rejectedButPresent, stack, lost } = input.journal
  const derivedLosses = stack.stores.slice(1).map(({ name, label }) => {
    const writes = (lost[name] ?? []).map(({ region, id }) => `${region} ${id}`)
    return idList(`Writes that are missing from a region’s ${label}`, writes)
  })
  const lists = [
    lostWriteList(input),
    ...derivedLosses,
    idList('Writes that were rejected but applied', rejectedButPresent),
  ]
  return lists.some(({ rows }) => rows.length > 0) ? [lossTable(input), ...lists] : []
}
