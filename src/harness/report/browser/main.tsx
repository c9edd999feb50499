// The script of a report: draws the plots, makes the timeline interactive, and opens the cases.
import { render } from 'preact'
import type { TimelineData } from '../ui/timeline.tsx'
import { enableCaseLinks } from './cases.tsx'
import { Timeline } from './timeline.tsx'
import './plot-element.ts'

const section = document.getElementById('timeline')
if (section !== null) {
  const data = JSON.parse(section.querySelector('script')!.text) as TimelineData
  section.replaceChildren()
  render(<Timeline data={data} />, section)
}
enableCaseLinks()
