// Renders the page that a person on call follows to fail over and back.
import type { Journal } from '#schema/journal/journal.ts'
import type { PlanStep } from '../results.ts'
import { sanitizeLine } from '#schema/names.ts'
import { regionA, regionB } from '../topology.ts'
import { formatMs } from '#schema/values.ts'
import { escapeAroundCode, escapeLineStart, escapeParagraph } from '#report/ci/markdown.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { writeFailback } from './failback-instructions.ts'
import type { PageStep } from './shell.ts'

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

function checkLines(check: string | undefined): readonly string[] {
  const [first, ...rest] = noteLines(check)
  return first === undefined ? [] : [`**Check:** ${first}`, ...rest]
}

function stepLines(instruction: PageStep, number: number, time?: string): readonly string[] {
  const { title, text, command, check, inProduction } = instruction
  return [
    `### ${number}. ${escapeParagraph(title)}`,
    '',
    ...noteLines(text),
    ...codeBlock(command),
    ...checkLines(check),
    ...item('Redacted', [text, command].some((part) => part?.includes('***')) ? redactionRemark : undefined),
    ...item('In production', inProduction),
    ...item('Time', time),
    ...(inProduction === undefined && time === undefined ? [] : ['']),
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

function failbackLines({ regions, topology, world }: Journal): readonly string[] {
  const steps = writeFailback({ world, topology: topology as ComposeTopology, instructions: regions!.instructions! })
  const { interruptedMs } = regions!.moves.findLast(({ command }) => command === 'failback') ?? {}
  return [
    `## Fail back to region ${regionA}`,
    '',
    interruptedMs
      ? `In the rehearsal, the failback interrupted the users for ${formatMs(interruptedMs)}.`
      : 'The failback was not rehearsed.',
    '',
    ...steps.flatMap((step, index) => stepLines(step, index + 1)),
  ]
}

/** Returns undefined unless the drill ran a recovery plan. */
export function renderRecoveryPlan(journal: Journal): string | undefined {
  const { instructions, moves = [] } = journal.regions ?? {}
  const failover = moves.findLast(({ command }) => command === 'failover')
  if (instructions === undefined || failover === undefined) return undefined
  const steps = instructions.steps.flatMap((instruction, index) =>
    stepLines(instruction, index + 1, describeTime(failover.steps.find(({ at }) => at === instruction.at))),
  )
  return [
    `# Recovery plan for the loss of region ${regionA}`,
    '',
    introduce(journal),
    '',
    ...stateLines(journal),
    `## Fail over to region ${regionB}`,
    '',
    "The commands act on the rehearsal's world and containers. Adapt them to production. Continue only after a step's check has passed; the command of a check fails until then.",
    '',
    ...steps,
    ...failbackLines(journal),
  ]
    .map(sanitizeAroundTabs)
    .join('\n')
}
