import type { ComponentChild } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

interface Properties {
  readonly label: string
  readonly button: string
  /** Resolves to false if the text was not recorded. The form then puts the text back into the field. */
  readonly send: (text: string) => Promise<boolean>
}

/** The function that submits each form on the page, by its label. */
const submitters = new Map<string, () => Promise<boolean>>()

/** Records the texts that were typed but not submitted. Resolves to false if one was not recorded. */
export async function submitDrafts(): Promise<boolean> {
  const results = await Promise.all([...submitters.values()].map((submit) => submit()))
  return results.every(Boolean)
}

export function TextForm({ label, button, send }: Properties): ComponentChild {
  const field = useRef<HTMLInputElement>(null)
  async function submit(): Promise<boolean> {
    const input = field.current!
    const text = input.value.trim()
    if (text === '') return true
    input.value = ''
    const isRecorded = await send(text)
    if (!isRecorded) input.value ||= text
    return isRecorded
  }
  function onSubmit(event: Event): void {
    event.preventDefault()
    void submit()
  }
  useLayoutEffect(() => {
    submitters.set(label, submit)
    return () => void submitters.delete(label)
  })
  return (
    <form class="row" onSubmit={onSubmit}>
      <input ref={field} aria-label={label} placeholder={label} />
      <button>{button}</button>
    </form>
  )
}
