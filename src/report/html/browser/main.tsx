// The script of a report: draws the plots, and makes the timelines interactive.
import { activatePanel } from './panels.ts'
import './plot-element.ts'

addEventListener('hashchange', () => void activatePanel())
void activatePanel()
