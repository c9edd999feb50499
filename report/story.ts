// A drill in a few sentences, for readers who read nothing else.
import { storesIn } from '#protocol/layout.ts'
import type { AreaRto, Journal } from '#protocol/journal.ts'
import { formatMeasured, formatMs } from '#runbook/objectives.ts'
import { figureOf, movedIn, reasonOf, restoredOf } from './figures.ts'
import { storeLabels, storeNames } from '#protocol/stores.ts'
import { many } from './words.ts'

function opening({ faults, steps }: Journal): string {
  const measured = faults.filter((fault) => !fault.background && !fault.outside)
  const background = faults.filter((fault) => fault.background)
  const name = (fault: (typeof faults)[number]): string => `${fault.kind} of ${fault.target}`
  const during = background.length === 0 ? '' : ` (under ${background.map(name).join(', ')})`
  if (measured.length > 0) return `Injected: ${measured.map(name).join(', then ')}${during}.`
  const order = steps.find((step) => step.kind === 'action')
  return order === undefined
    ? `This drill broke nothing and ordered nothing${during}.`
    : `${order.title}; this drill broke nothing${during}.`
}

function several({ incidents, rto }: Journal): string {
  const [only] = incidents
  if (only?.cause === 'outside' && incidents.length === 1)
    return "There was 1 incident, from outside: somebody else's doing, not this drill's."
  if (incidents.length < 2) return ''
  const unexplained = incidents.filter(({ cause }) => cause === 'unexplained').length
  const worst = rto.incident === null ? '' : `; what follows is the worst of them, ${rto.incident}`
  const outside = incidents.filter(({ cause }) => cause === 'outside').length
  const odd = [
    ...(unexplained === 0 ? [] : [`, ${unexplained} of them with neither a fault nor an order that explains it`]),
    ...(outside === 0 ? [] : [`, ${outside} of them from outside: somebody else's doing, not this drill's`]),
  ].join('')
  return `There were ${many(incidents.length, 'incident')}${odd}${worst}.`
}

/** What is told in sentences, and its path in the journal. */
interface Told extends AreaRto {
  readonly path: string
  readonly firstWriteResolutionMs: number | null
}

/** The headline; where no incident is one, as with a failback or what somebody else broke, the only incident; null: there are several. */
function toldOf(journal: Journal): Told | null {
  const { rto, incidents } = journal
  const [only] = incidents
  const hasHeadline = only === undefined || rto.incident !== null || reasonOf(journal, 'rto.restoredMs') !== null
  if (hasHeadline) return { path: 'rto', ...rto }
  return incidents.length === 1 ? { path: 'incidents[0]', ...only } : null
}

function firstWrite(journal: Journal, { path, firstWriteMs, firstWriteResolutionMs }: Told): string {
  const { epochs } = journal
  if (firstWriteMs === null) {
    const why = reasonOf(journal, `${path}.firstWriteMs`)
    return why === null ? 'No write was acknowledged again.' : `When a write was acknowledged again is unknown: ${why}.`
  }
  const moved = epochs.findLast((each) => each.cause === 'fault') ?? epochs.find((each) => each.cause === 'ordered')
  const after = formatMeasured(firstWriteMs, firstWriteResolutionMs, 'less')
  if (moved === undefined) return `The longest time without an acknowledged write was ${after}.`
  const where = moved.region === null ? '' : ` by region ${moved.region}, in epoch ${moved.epoch}`
  // With several incidents it need not be this epoch that ended the worst.
  return `The first new write was acknowledged after ${after}${journal.incidents.length > 1 ? movedIn(journal) : where}.`
}

function restored(journal: Journal, told: Told): string {
  const { text, why } = restoredOf(journal, told.path, told)
  if (told.stillOutMs !== null) return `Service was ${text}.`
  if (told.restoredMs === 0) return 'No client area was seen out of its bounds.'
  if (told.restoredMs !== null) return `Service was back within its bounds in every client area after ${text}.`
  return why === null || text !== 'unknown'
    ? 'Service was not seen to come back within its bounds.'
    : `When service came back within its bounds is unknown: ${why}.`
}

function recovery(journal: Journal): string {
  if (journal.t0 === null) return ''
  const { longestMs, open } = journal.outage
  const gap =
    longestMs === null || journal.epochs.every(({ cause }) => cause === 'before')
      ? ''
      : `The longest time without any ack was ${formatMs(longestMs)}${open ? ', and was not over when the load ended' : ''}.`
  const told = toldOf(journal)
  const own = told === null ? [] : [firstWrite(journal, told), restored(journal, told)]
  return [several(journal), ...own, gap].filter((each) => each !== '').join(' ')
}

function losses(journal: Journal): string {
  const { rpo, splitBrain } = journal
  const lost = storesIn(journal.topology, storeNames).filter((store) => (rpo[store].lostCount ?? 0) > 0)
  const unread = storesIn(journal.topology, storeNames).filter((store) => rpo[store].lostCount === null)
  const reasons = Map.groupBy(unread, (store) => {
    const { text, why } = figureOf(journal, `rpo.${store}.lostCount`, null)
    return `lost is ${text}${why === null ? '' : `: ${why}`}.`
  })
  const sentences = [
    lost.length > 0
      ? `Acknowledged writes are missing: ${lost.map((store) => `${rpo[store].lostCount} from ${store}`).join(', ')}.`
      : '',
    lost.length === 0 && unread.length === 0 ? 'No acknowledged write was lost.' : '',
    ...[...reasons].map(([reason, stores]) => `What ${stores.map((store) => storeLabels[store]).join(', ')} ${reason}`),
    (splitBrain.count ?? 0) > 0 ? `${splitBrain.count} writes were acknowledged by a region whose epoch was over.` : '',
  ]
  return sentences.filter((each) => each !== '').join(' ')
}

/** One paragraph; with several data sets, one more for each, on a line of its own. */
export function storyOf(journal: Journal): string {
  const paragraph = (start: string, own: Journal): string =>
    [start, recovery(own), losses(own)].filter((each) => each !== '').join(' ')
  if (journal.dataSets === undefined) return paragraph(opening(journal), journal)
  const own = Object.entries(journal.dataSets).map(([name, figures]) =>
    paragraph(`Data set ${name}:`, { ...journal, ...figures }),
  )
  return [opening(journal), ...own].join('\n')
}
