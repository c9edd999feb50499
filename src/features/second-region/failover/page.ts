// Renders the page that a person on call follows to fail over and back.
import type { Journal } from '#schema/journal/journal.ts'
import type { Instruction, PlanStep } from '../results.ts'
import { sanitizeLine } from '#schema/names.ts'
import { regionA, regionB } from '../topology.ts'
import { formatList, formatMs } from '#schema/values.ts'
import { escapeAroundCode, escapeLineStart, escapeParagraph } from '#report/ci/markdown.ts'

const item = (label: string, text: string | undefined): readonly string[] =>
  text === undefined ? [] : [`- **${label}:** ${escapeAroundCode(text)}`]

const snapshotRemark =
  'Each copy was a snapshot of one moment. Production needs an atomic snapshot too, such as that of a disk, because a database may be corrupt if its files are copied one after another.'
const redactionRemark = 'A secret was replaced by `***`. Put it back before you use this step.'

/** A script may need its tabs. */
const sanitizeAroundTabs = (line: string): string => line.split('\t').map(sanitizeLine).join('\t')

/** The fence is longer than any run of backticks in the command. */
function codeBlock(command: string | undefined): readonly string[] {
  if (command === undefined) return []
  const fence = `\`\`\`${(command.match(/`+/g) ?? []).toSorted().at(-1) ?? ''}`
  return [`${fence}sh`, ...command.split('\n'), fence, '']
}

/** Keeps the lines of a step's notes, and their code blocks. Any other markup stays text. */
function noteLines(text: string | undefined): readonly string[] {
  const parts = text?.replaceAll('\r\n', '\n').split(/^ *```.*\n([^]*?)\n *``` *$/m) ?? []
  return parts.flatMap((part, index) => {
    if (index % 2 === 1) return codeBlock(part)
    // A backslash at the end of a line is a line break in Markdown.
    const paragraphs = part.split(/\n\s*\n/).filter((paragraph) => paragraph.trim() !== '')
    return paragraphs.flatMap((paragraph) => {
      const lines = paragraph
        .trim()
        .split('\n')
        .map((line) => escapeLineStart(escapeAroundCode(line)))
      return [...lines.map((line, at) => (at < lines.length - 1 ? `${line}\\` : line)), '']
    })
  })
}

function describeTime(taken: PlanStep | undefined): string {
  if (taken === undefined) return 'not measured.'
  const time = formatMs(taken.toMs - taken.fromMs)
  if (taken.failed !== undefined) return `it failed after ${time}: ${taken.failed}`
  return taken.kind === 'assumed' ? `${time} were assumed.` : `${time}.`
}

function stepLines(instruction: Instruction, number: number, taken: PlanStep | undefined): readonly string[] {
  const { title, text, command, check, inProduction } = instruction
  return [
    `### ${number}. ${escapeParagraph(title)}`,
    '',
    ...noteLines(text),
    ...codeBlock(command),
    ...item('Redacted', [text, command].some((part) => part?.includes('***')) ? redactionRemark : undefined),
    ...item('Check', check),
    ...item('In production', inProduction),
    ...item('Time', describeTime(taken)),
    '',
  ]
}

function introduce({ startedAt, verdict, title, rto }: Journal): string {
  const date = startedAt.slice(0, 'YYYY-MM-DD'.length)
  const rehearsal = `This plan was rehearsed on ${date}, in the drill "${escapeParagraph(title)}".`
  if (verdict !== 'pass') return `${rehearsal} **That drill did not pass, so do not rely on this plan yet.**`
  return `${rehearsal} It passed${rto.restoredMs ? `, and the service was down for ${formatMs(rto.restoredMs)}` : ''}.`
}

function stateLines({ state, topology }: Journal): readonly string[] {
  if (state === undefined) return []
  const rows = state.rows.map((row) =>
    [row.location, row.kind, row.transfer, row.reason === undefined ? row.state : `${row.state}: ${row.reason}`].map(
      escapeParagraph,
    ),
  )
  const grid = [
    ['Part', 'Kind', `Transfer to region ${regionB}`, 'In the rehearsal'],
    ['---', '---', '---', '---'],
    ...rows,
  ]
  const hasAccepted = state.rows.some((row) => row.state === 'accepted')
  const legend = hasAccepted ? ['An accepted part loses its data in a failover.', ''] : []
  const copies = topology.secondRegion!.copies.length === 0 ? [] : [snapshotRemark, '']
  return ['## State', '', ...grid.map((row) => `| ${row.join(' | ')} |`), '', ...legend, ...copies]
}

function failbackLines({ regions, topology }: Journal): readonly string[] {
  const { replicated, copies } = topology.secondRegion!
  const stores = formatList(replicated)
  const hasStores = replicated.length > 0
  const saved = formatList([...replicated, ...(copies.length === 0 && hasStores ? [] : ['the files'])])
  const rebuild = hasStores
    ? `Make ${stores} a replica of region ${regionB}${copies.length === 0 ? '' : ', and copy the files back'}.`
    : 'Copy the files back.'
  const promotion = hasStores ? `Stop ${stores} in region ${regionB}, promote the replica, start` : 'Start'
  const stale = regions!.instructions!.staleStores
  const caches =
    stale.length === 0
      ? `No store of region ${regionA} keeps older data. Empty any cache in front of the app, such as a CDN.`
      : `${formatList(stale)} may still have data from before the outage. Empty each that is a cache, or it serves old values. Inspect a queue before you empty it, because its jobs may belong to lost writes.`
  const { interruptedMs } = regions!.moves.findLast(({ command }) => command === 'failback') ?? {}
  return [
    `## Fail back to region ${regionA}`,
    '',
    `Production must do these steps in its own way. ${interruptedMs ? `In the rehearsal, they interrupted the users for ${formatMs(interruptedMs)}.` : 'They were not rehearsed.'}`,
    '',
    `**1. Save the lost writes.** The last writes before the outage exist only in region ${regionA}, and step 2 destroys them. Once that region is back, keep the app stopped there, and save ${saved}. Compare the result with region ${regionB} to find them. In a rehearsal, first end the outage with \`firedrill fault heal ID\`; \`firedrill status\` shows the ID.`,
    '',
    ...codeBlock(regions!.instructions!.salvage),
    `**2. Rebuild region ${regionA}.** ${rebuild}`,
    '',
    `**3. Empty the caches.** ${caches}`,
    '',
    `**4. Switch over.** Stop the app in region ${regionB}, and wait until region ${regionA} has every write. ${promotion} the app, and move the users.`,
    '',
    `**5. Rebuild the standby** in region ${regionB}.`,
    '',
  ]
}

/** Returns undefined unless the drill ran a recovery plan. */
export function renderRecoveryPlan(journal: Journal): string | undefined {
  const { instructions, moves = [] } = journal.regions ?? {}
  const failover = moves.findLast(({ command }) => command === 'failover')
  if (instructions === undefined || failover === undefined) return undefined
  const steps = instructions.steps.flatMap((instruction, index) =>
    stepLines(
      instruction,
      index + 1,
      failover.steps.find(({ at }) => at === instruction.at),
    ),
  )
  return [
    `# Recovery plan for the loss of region ${regionA}`,
    '',
    introduce(journal),
    '',
    ...stateLines(journal),
    `## Fail over to region ${regionB}`,
    '',
    "The commands name the rehearsal's containers. Replace those names with the ones in production.",
    '',
    ...steps,
    ...failbackLines(journal),
  ]
    .map(sanitizeAroundTabs)
    .join('\n')
}
