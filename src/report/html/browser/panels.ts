// Activates the timeline of the panel that the URL's fragment selects, and marks that panel in the list of cases.
import type { TimelineData } from '../ui/timeline.tsx'
import { mountTimeline } from './timeline.tsx'

async function readData({ type, text }: HTMLScriptElement): Promise<TimelineData> {
  if (type === 'application/json') return JSON.parse(text) as TimelineData
  const bytes = Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))
  return (await new Response(stream).json()) as TimelineData
}

function markInList({ id }: Element): void {
  const list = document.querySelector('nav')
  if (list === null) return
  for (const link of list.querySelectorAll('a')) {
    const isCurrent = link.hash === `#${id}`
    link.ariaCurrent = String(isCurrent)
    // scrollIntoView would also move the point from which the Tab key continues.
    if (isCurrent) list.scrollTo(link.offsetLeft - list.clientWidth / 4, link.offsetTop - list.clientHeight / 2)
  }
}

export async function activatePanel(): Promise<void> {
  const linked = document.getElementById(location.hash.slice(1))?.closest('.panel')
  const panel = linked ?? document.querySelector('.panel.first')!
  markInList(panel)
  const script = panel.querySelector('script')
  if (script === null) return
  script.remove()
  mountTimeline(await readData(script), panel.querySelector('.timeline')!, panel.querySelector('.evidence')!)
}
