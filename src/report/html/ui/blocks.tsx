// The HTML form of the building blocks in content.ts. Preact escapes all text.
import type { ComponentChild } from 'preact'
import {
  type Fact,
  type Instructions,
  introduceCode,
  type ReportTable,
  type Section,
  serverHeading,
  textOf,
  type Value,
} from '../../content/content.ts'
import type { DiagnosisSummary } from '../../content/diagnosis.ts'
import type { Fix } from '../../content/fixes.ts'

const marks = { pass: '✓', fail: '✕', unknown: '?', 'not-applicable': '–', warning: '!', error: '!' } as const

export type Status = keyof typeof marks

/** Shows a status with a symbol, so that it does not depend on color alone. */
export function statusView(status: Status, text: string = status): ComponentChild {
  return <span class={`state ${status}`}>{`${marks[status]} ${text}`}</span>
}

function cellView(value: Value): ComponentChild {
  if (typeof value !== 'object') return value
  if ('status' in value) return statusView(value.status, textOf(value))
  if ('href' in value) return <a href={value.href}>{value.text}</a>
  const detail = 'detail' in value ? value.detail : value.why
  return [value.text, detail !== null && <small>{` ${detail}`}</small>]
}

const isNumeric = (value?: Value): boolean => typeof value === 'number' || (typeof value === 'object' && 'why' in value)

/** @param rowIds make the rows link targets */
export function tableView({ note, columns, rows }: ReportTable, rowIds: readonly string[] = []): ComponentChild {
  const classes = columns.map((_, column) => (rows.every((row) => isNumeric(row[column])) ? 'number' : undefined))
  const head = columns.map((name, column) => (
    <th scope="col" class={classes[column]}>
      {name}
    </th>
  ))
  const cell = (value: Value, column: number): ComponentChild => {
    const Cell = column === 0 ? 'th' : 'td'
    return <Cell class={classes[column]}>{cellView(value)}</Cell>
  }
  const body = rows.map((row, index) => <tr id={rowIds[index]}>{row.map(cell)}</tr>)
  // A scrollable region must be focusable by keyboard.
  return (
    <div class="table" tabIndex={0}>
      <table>
        <caption>{note}</caption>
        <thead>
          <tr>{head}</tr>
        </thead>
        <tbody>{body}</tbody>
      </table>
    </div>
  )
}

/** Backticks enclose code. */
function proseView(text: string): ComponentChild {
  return text.split('`').map((part, index) => (index % 2 === 0 ? part : <code>{part}</code>))
}

function listView(items: readonly string[]): ComponentChild {
  return (
    <ul class="items">
      {items.map((item) => (
        <li>{proseView(item)}</li>
      ))}
    </ul>
  )
}

function instructionsView({ code, cautions, docs }: Instructions): ComponentChild {
  const notes = [...cautions, ...(code?.notes ?? [])]
  return (
    <div class="instructions">
      {code && [<p>{proseView(introduceCode(code))}</p>, <pre>{code.snippet}</pre>]}
      {code?.server !== undefined && [<p>{serverHeading}</p>, <pre>{code.server}</pre>]}
      {notes.length > 0 && listView(notes)}
      {docs.map((link) => [<a href={link}>Documentation at {new URL(link).hostname}</a>, ' '])}
    </div>
  )
}

export function fixView({ text, instructions }: Fix): ComponentChild {
  return [<p>{proseView(text)}</p>, instructions && instructionsView(instructions)]
}

function factView({ label, text, level, isCommand, file, lines }: Fact): ComponentChild {
  let value: ComponentChild = isCommand ? <code>{text}</code> : proseView(text)
  if (file !== undefined) value = <a href={file.split('/').filter(Boolean).map(encodeURIComponent).join('/')}>{text}</a>
  return (
    <>
      <dt>{level ? statusView(level, label) : label}</dt>
      <dd class={level}>
        {value}
        {lines && <pre>{lines.join('\n')}</pre>}
      </dd>
    </>
  )
}

export const factsView = (facts: readonly Fact[]): ComponentChild => <dl class="facts">{facts.map(factView)}</dl>

/** Shows the diagnoses. Only the first one and those of missed objectives are unfolded. */
export function diagnosisView(
  { heading, rows, sentences, explainsMiss }: DiagnosisSummary,
  index: number,
): ComponentChild {
  const settingView = (setting: string | null): ComponentChild =>
    setting !== null && (
      <span class="setting">
        setting <code>{setting}</code>
      </span>
    )
  const phases = rows.map(({ duration, phase, evidence, setting, isLongest }) => (
    <li class={isLongest ? 'longest' : undefined}>
      <b class="number">{duration}</b>
      <b>{phase}</b>
      <samp>{evidence}</samp>
      {settingView(setting)}
    </li>
  ))
  const notes = sentences.map(({ text, setting, isCause }) => (
    <p class={isCause ? 'cause' : 'soft'}>
      {text} {settingView(setting)}
    </p>
  ))
  return (
    <details class="diagnosis fold" open={index === 0 || explainsMiss}>
      <summary>
        <h2>{heading}</h2>
      </summary>
      {notes.filter((_, position) => sentences[position]!.isCause)}
      <ol>{phases}</ol>
      {notes.filter((_, position) => !sentences[position]!.isCause)}
    </details>
  )
}

/** Empty if the section has no content. */
export function sectionContent({
  title,
  items = [],
  facts = [],
  diagnoses = [],
  tables = [],
}: Section): ComponentChild[] {
  const content = diagnoses.map(diagnosisView)
  if (facts.length > 0) content.unshift(factsView(facts))
  if (items.length > 0) content.unshift(listView(items))
  for (const table of tables)
    if (table.rows.length > 0) content.push(table.title !== title && <h3>{table.title}</h3>, tableView(table))
  return content
}

export function foldView(title: string, content: ComponentChild): ComponentChild {
  return (
    <details class="card fold">
      <summary>
        <h2>{title}</h2>
      </summary>
      <div>{content}</div>
    </details>
  )
}

/** Folds several sections under one title, unless all are empty. */
export function groupView(title: string, sections: readonly Section[]): ComponentChild {
  const parts = sections.flatMap((section) => {
    const content = sectionContent(section)
    return content.length === 0 ? [] : [section.title !== title && <h3>{section.title}</h3>, content]
  })
  return parts.length > 0 && foldView(title, parts)
}
