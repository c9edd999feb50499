// Shows the case that the URL's fragment points into, so that a case can be linked to and the Back button closes it.
import { render } from 'preact'
import type { TimelineData } from '../ui/timeline.tsx'
import { Timeline } from './timeline.tsx'

function decompress(base64: string): Promise<TimelineData> {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0))
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))
  return new Response(stream).json() as Promise<TimelineData>
}

const linkedDialog = () => document.getElementById(location.hash.slice(1))?.closest('dialog')

async function showLinkedCase(): Promise<void> {
  document.querySelector<HTMLDialogElement>('dialog[open]')?.close()
  const dialog = linkedDialog()
  if (!dialog) return
  dialog.showModal()
  const section = dialog.querySelector<HTMLElement>('.timeline')!
  render(<Timeline data={await decompress(section.dataset['gzip']!)} />, section)
}

export function enableCaseLinks(): void {
  // Following a link removes its focus, so the dialog cannot restore it.
  let opener: HTMLElement | null = null
  addEventListener('click', ({ target }) => {
    opener = (target as Element).closest<HTMLElement>('a[href^="#"]') ?? opener
  })
  for (const dialog of document.querySelectorAll('dialog'))
    dialog.addEventListener('close', () => {
      if (!dialog.open && linkedDialog() === dialog) history.replaceState(null, '', '#')
      opener?.focus()
    })
  addEventListener('hashchange', () => void showLinkedCase())
  void showLinkedCase()
}
