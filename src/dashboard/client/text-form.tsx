import type { ComponentChild } from 'preact'
import { useRef } from 'preact/hooks'

interface Properties {
  readonly label: string
  readonly button: string
  /** Resolves to false if the text was not recorded. The form then puts the text back into the field. */
  readonly send: (text: string) => Promise<boolean>
}

export function TextForm({ label, button, send }: Properties): ComponentChild {
  const field = useRef<HTMLInputElement>(null)
  async function submit(event: Event): Promise<void> {
    event.preventDefault()
    const input = field.current!
    const text = input.value.trim()
    if (text === '') return
    input.value = ''
    if (!(await send(text))) input.value ||= text
  }
  return (
    <form class="row" onSubmit={(event) => void submit(event)}>
      <input ref={field} aria-label={label} placeholder={label} />
      <button>{button}</button>
    </form>
  )
}
