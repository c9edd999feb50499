// Form dialogs with labels, hints and per-field validation errors from the server.
import { render, type ComponentChild } from 'preact'
import type { FieldProblem } from '../model/catalogue.ts'
import type { ActionResult } from './api.ts'
import { openDialog } from './dom.ts'

export interface Field {
  readonly name: string
  readonly label: string
  readonly type: 'text' | 'number' | 'choice' | 'yes-no' | 'lines'
  readonly required?: boolean
  readonly hint?: string
  readonly choices?: readonly (readonly [value: string, label: string])[]
  readonly suggestions?: readonly string[]
  readonly initial?: string
}

export interface FormDialog {
  readonly title: string
  readonly submit: string
  readonly danger?: boolean
  /** Returns the fields to show for the current values. */
  readonly fields: (values: Readonly<Record<string, string>>) => readonly Field[]
  /** Returns the description shown above the fields. */
  readonly about?: (values: Readonly<Record<string, string>>) => string
  readonly send: (values: Readonly<Record<string, string>>) => Promise<ActionResult>
  readonly onDone: (text: string) => void
}

let count = 0

export function openForm(form: FormDialog): void {
  count += 1
  const prefix = `form-${count}`
  openDialog(`${prefix}-title`, (dialog) => new OpenForm(prefix, form, dialog).draw())
}

class OpenForm {
  readonly #prefix: string
  readonly #form: FormDialog
  readonly #dialog: HTMLDialogElement
  readonly #values: Record<string, string> = {}
  #problems: readonly FieldProblem[] = []
  #refusal = ''
  #isSending = false

  constructor(prefix: string, form: FormDialog, dialog: HTMLDialogElement) {
    this.#prefix = prefix
    this.#form = form
    this.#dialog = dialog
  }

  draw(): void {
    const { title, submit, danger = false, about } = this.#form
    const fields = this.#fields()
    const text = about?.(this.#values) ?? ''
    render(
      <form noValidate autocomplete="off" onSubmit={(event: Event) => this.#submit(event)}>
        <h2 id={`${this.#prefix}-title`}>{title}</h2>
        {text === '' ? null : <p class="about">{text}</p>}
        <div class="fields">{fields.map((field) => this.#field(field))}</div>
        <p class="refusal" role="alert">
          {this.#refusal}
        </p>
        <div class="buttons">
          <button type="submit" class={danger ? 'primary danger' : 'primary'} aria-disabled={this.#isSending}>
            {this.#isSending ? 'working…' : submit}
          </button>
          <button type="button" onClick={() => this.#dialog.close()}>
            Cancel
          </button>
        </div>
      </form>,
      this.#dialog,
    )
  }

  #fields(): readonly Field[] {
    const fields = this.#form.fields(this.#values)
    for (const { name, initial, choices } of fields) this.#values[name] ??= initial ?? choices?.[0]?.[0] ?? ''
    return fields
  }

  #submit(event: Event): void {
    event.preventDefault()
    if (!this.#isSending) void this.#send()
  }

  async #send(): Promise<void> {
    this.#isSending = true
    this.draw()
    const shown = new Set(this.#fields().map(({ name }) => name))
    const result = await this.#form.send(
      Object.fromEntries(Object.entries(this.#values).filter(([name]) => shown.has(name))),
    )
    if ('done' in result) {
      this.#dialog.close()
      this.#form.onDone(result.done)
      return
    }
    this.#isSending = false
    this.#problems = result.problems
    const elsewhere = result.problems.filter(({ field }) => !shown.has(field)).map(({ message }) => message)
    this.#refusal = [result.refused, ...elsewhere].join(': ')
    this.draw()
    this.#dialog.querySelector<HTMLElement>('[aria-invalid="true"]')?.focus()
  }

  #field(field: Field): ComponentChild {
    const problem = this.#problems.find((each) => each.field === field.name)?.message
    const onChange = (value: string): void => {
      this.#values[field.name] = value
      this.draw()
    }
    return fieldView(`${this.#prefix}-${field.name}`, field, this.#values[field.name] ?? '', problem, onChange)
  }
}

function fieldView(
  id: string,
  field: Field,
  value: string,
  problem: string | undefined,
  onChange: (value: string) => void,
): ComponentChild {
  const { name, type, label: text, hint = '', required = false, suggestions = [] } = field
  const described = [...(hint === '' ? [] : [`${id}-hint`]), ...(problem === undefined ? [] : [`${id}-problem`])]
  const label = (
    <label for={id}>
      {text}
      {required || type === 'yes-no' ? null : <span class="soft">{' optional'}</span>}
    </label>
  )
  const input = inputView(field, value, onChange, {
    id,
    name,
    'aria-describedby': described.length === 0 ? undefined : described.join(' '),
    'aria-invalid': problem === undefined ? undefined : 'true',
    'aria-required': required ? 'true' : undefined,
  })
  return (
    <div key={name} class={`field ${type}`}>
      {type === 'yes-no' ? [input, label] : [label, input]}
      {suggestions.length === 0 ? null : (
        <datalist id={`${id}-list`}>
          {suggestions.map((each) => (
            <option value={each} />
          ))}
        </datalist>
      )}
      {hint === '' ? null : (
        <p id={`${id}-hint`} class="hint">
          {hint}
        </p>
      )}
      {problem === undefined ? null : (
        <p id={`${id}-problem`} class="problem">
          {problem}
        </p>
      )}
    </div>
  )
}

interface Common {
  readonly id: string
  readonly name: string
  readonly 'aria-describedby': string | undefined
  readonly 'aria-invalid': 'true' | undefined
  readonly 'aria-required': 'true' | undefined
}

function inputView(
  { type, choices = [], suggestions = [] }: Field,
  value: string,
  onChange: (value: string) => void,
  common: Common,
): ComponentChild {
  const onInput = (event: Event): void => onChange((event.target as HTMLInputElement).value)
  if (type === 'choice')
    return (
      <select {...common} value={value} onInput={onInput}>
        {choices.map(([each, text]) => (
          <option key={each} value={each}>
            {text}
          </option>
        ))}
      </select>
    )
  if (type === 'yes-no')
    return (
      <input
        {...common}
        type="checkbox"
        checked={value === 'true'}
        onInput={(event: Event) => onChange(String((event.target as HTMLInputElement).checked))}
      />
    )
  if (type === 'lines') return <textarea {...common} rows={3} spellcheck={false} value={value} onInput={onInput} />
  return (
    <input
      {...common}
      type="text"
      inputMode={type === 'number' ? 'decimal' : undefined}
      spellcheck={false}
      value={value}
      list={suggestions.length > 0 ? `${common.id}-list` : undefined}
      onInput={onInput}
    />
  )
}
