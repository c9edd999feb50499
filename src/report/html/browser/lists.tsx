// The client errors, log lines and events in the selected time range.
import type { ComponentChild } from 'preact'
import { useState } from 'preact/hooks'
import { parseLogLine } from '../../ci/structured-log.ts'
import type { Range } from '../ui/plot.tsx'
import type { TimelineData } from '../ui/timeline.tsx'

const pageSize = 300

const contains = ([from, to]: Range, atS: number): boolean => atS >= from && atS <= to
const valueOf = ({ target }: Event): string => (target as HTMLInputElement).value

function rowView(number: string, source: string, text: ComponentChild): ComponentChild {
  return (
    <li>
      <span class="number">{number}</span>
      <span class="soft">{source}</span>
      <samp>{text}</samp>
    </li>
  )
}

function lineView(text: string): ComponentChild {
  const { level, message, fields } = parseLogLine(text)
  const pairs = fields.map(([name, value]) => (
    <span class="field">
      {' '}
      <i>{name}</i> {value}
    </span>
  ))
  return [level !== '' && <b data-level={level}>{level} </b>, message, pairs]
}

export function errorsView({ errors }: TimelineData, view: Range): ComponentChild {
  const selected = errors.flatMap(({ counts, ...series }) =>
    counts.filter(([atS]) => contains(view, atS)).map(([atS, count]) => ({ ...series, atS, count })),
  )
  selected.sort((a, b) => a.atS - b.atS)
  const rows = [...Map.groupBy(selected, ({ kind, reason }) => `${kind}: ${reason}`)].map(([reason, group]) => {
    const total = group.reduce((sum, { count }) => sum + count, 0)
    const areas = [...new Set(group.map(({ area }) => area))].sort().join(', ')
    const period = `${group[0]!.atS.toFixed(1)} s to ${group.at(-1)!.atS.toFixed(1)} s`
    return rowView(`${total} ×`, period, `${reason} (from ${areas})`)
  })
  if (rows.length === 0) return null
  return (
    <>
      <div class="controls">
        <h3>Client errors</h3>
        <span class="soft">One example stands for all messages that differ only in numbers.</span>
      </div>
      <ol class="entries errors" tabIndex={0}>
        {rows}
      </ol>
    </>
  )
}

export function Logs({ data, view }: { readonly data: TimelineData; readonly view: Range }): ComponentChild {
  const [service, setService] = useState('')
  const [search, setSearch] = useState('')
  const [limit, setLimit] = useState(pageSize)
  const matches = data.entries.filter(
    ([atS, source, text]) =>
      contains(view, atS) && (service === '' || source === service) && text.toLowerCase().includes(search),
  )
  const rows = matches
    .slice(0, limit)
    .map(([atS, source, text]) => rowView(`${atS.toFixed(3)} s`, source, lineView(text)))
  const services = [...new Set(data.entries.map(([, source]) => source))].sort()
  const options = ['', ...services].map((value) => <option value={value}>{value || 'all'}</option>)
  const onInput = (event: Event): void => setSearch(valueOf(event).toLowerCase())
  const omissions = data.omissions.map((sentence) => (
    <p>
      <small>{sentence}</small>
    </p>
  ))
  return (
    <div class="logs">
      <div class="controls">
        <h3>Logs and events</h3>
        <span class="soft" role="status">{`Showing ${rows.length} of ${matches.length} in this range`}</span>
        {matches.length > limit && <button onClick={() => setLimit(2 * limit)}>Show more</button>}
        <label>
          Service<select onChange={(event: Event) => setService(valueOf(event))}>{options}</select>
        </label>
        <label>
          Search
          <input type="search" onInput={onInput} />
        </label>
      </div>
      <ol class="entries" tabIndex={0}>
        {rows}
      </ol>
      {omissions}
    </div>
  )
}
