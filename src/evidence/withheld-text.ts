// Keeps an app's text out of the folder of a drill on real data. A string stays only if it is known to be firedrill's or
// the user's own. The words of any other become digests, whose key is never stored, so the judge can still compare them.
import { createHmac, randomBytes } from 'node:crypto'
import { z } from 'zod'
import type { DrillRecord } from '#judge/measure/record.ts'
import { operation } from '#schema/load/operation.ts'
import { keyMark } from '#schema/load/page.ts'
import type { DrillLines } from '#schema/record/drill-lines.ts'
import { evidence, type Evidence } from '#schema/record/evidence.ts'
import { sample } from '#schema/record/sample.ts'
import { timelineEvent } from '#schema/record/timeline.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import { mapStrings, stringsIn } from '#util/json-strings.ts'
import { isWithinPath } from '#util/paths.ts'
import { quoteOutput, replaceOutput } from '#util/quoted-output.ts'

type Path = readonly (string | number)[]

/** The keys whose values firedrill has named, or that identify the drill's own writes. */
const ownKeys = new Set(
  `at callee caller container containerNames dataSet fault hybrid id key kind label left method outsideServices phase
  protocol remnant request role service site source state dead target stoppedForBackup unconfirmed`.split(/\s+/),
)
/** The lists whose entries have the `name` of a table, a definition or a service. */
const namedLists = new Set(['tables', 'definitions', 'lackedByBackup', 'services', 'stoppedSuccessor'])
/** The keys with firedrill's own sentences, in which an app's text is marked as quoted output. */
const messageKeys = new Set(['title', 'failed', 'skipped', 'proof', 'healProof', 'interruption', 'problem', 'doubt'])
/** The rules need these to tell an error from other lines of a log. */
const severity = /^(fatal|panic|crit|critical|err|error|exception|warn|warning|notice|info|debug)$/i
const digestLength = 8
const digestKey = randomBytes(32)

export const withoutQuotedOutput = <Value>(value: Value): Value => replaceOutput(value, quoteOutput('withheld'))

function digestWords(text: string): string {
  return text.replaceAll(/\{key\}|\p{N}+|[\p{L}\p{M}\p{So}]+/gu, (word) => {
    if (word === keyMark || severity.test(word)) return word
    const bytes = [...createHmac('sha256', digestKey).update(word).digest().subarray(0, digestLength)]
    const alphabet = /^\p{N}/u.test(word) ? '0123456789' : 'bcdfghjklmnpqrstvwxz'
    return bytes.map((byte) => alphabet[byte % alphabet.length]).join('')
  })
}

/** The values of the enumerations in the stored formats. */
function listConstants(): readonly string[] {
  const schemas = [evidence, operation, sample, timelineEvent].map((schema) =>
    z.toJSONSchema(schema, { unrepresentable: 'any', io: 'input' }),
  )
  return stringsIn(schemas).flatMap(({ text, path }) => (path.at(-1) === 'const' || path.at(-2) === 'enum' ? text : []))
}

/** The folders that the user's own files name: the mounts, and the paths that the topology states. */
function listStatedFolders({ appState, stateAtRest }: Evidence, { topology }: Runbook): readonly string[] {
  const items = [appState, stateAtRest].flatMap((state) => state?.comparisons ?? []).flatMap(({ items }) => items)
  const mounted = items.flatMap(({ kind, place, path }) => (kind === 'files' && place !== 'container' ? path! : []))
  const accepted = (topology.accept?.parts ?? []).flatMap((part) => /:(\/.*)/.exec(part)?.[1] ?? [])
  return [...mounted, ...accepted].toSorted((left, right) => right.length - left.length)
}

function createFilter(runbook: Runbook, folders: readonly string[] = []): (text: string, path: Path) => string {
  const known = new Set([...listConstants(), ...stringsIn(runbook).map(({ text }) => text)])
  return (text, path) => {
    const [key = '', list = ''] = path.filter((part) => typeof part === 'string').toReversed()
    const isTable = key === 'path' && list === 'items' && !text.startsWith('/')
    const isOwn = ownKeys.has(key) || list === 'containerNames' || (key === 'name' && namedLists.has(list))
    const isFreeText = ['blocks', 'headings', 'text', 'output'].includes(key)
    if (isOwn || isTable || key.endsWith('Ns') || (known.has(text) && !isFreeText)) return withoutQuotedOutput(text)
    if (messageKeys.has(key) || (key === 'reason' && ['events', 'restarts'].includes(list)))
      return withoutQuotedOutput(text)
    const [, service = '', location = text] = (key === 'namedFolders' && /^([\w.-]+:)(.*)$/s.exec(text)) || []
    const folder = folders.find((stated) => isWithinPath(stated, location)) ?? ''
    return service + folder + digestWords(location.slice(folder.length))
  }
}

/** Filters the lines that are written while the drill runs. */
export function withholdingText(files: DrillLines, runbook: Runbook): DrillLines {
  if (!runbook.topology.withholdsText) return files
  const filter = createFilter(runbook)
  return {
    timeline: (event) => files.timeline(mapStrings(event, filter, ['events'])),
    sample: (taken) => files.sample(mapStrings(taken, filter, ['samples'])),
    operations: (batch) => files.operations(mapStrings(batch, filter, ['operations'])),
  }
}

/** Leaves out the accepted log lines first, because no pattern matches a digest. */
function withoutAcceptedLines(observed: Evidence, { topology }: Runbook): Evidence {
  const patterns = (topology.accept?.errors ?? []).map((pattern) => new RegExp(pattern))
  const services = observed.services?.services.map((service) => ({
    ...service,
    log: service.log && service.log.filter(({ text }) => patterns.every((pattern) => !pattern.test(text))),
  }))
  return services === undefined ? observed : { ...observed, services: { ...observed.services!, services } }
}

/** The final reads stay, because they have only the drill's own keys, counts and the names of tables. */
export function withholdText(record: DrillRecord): DrillRecord {
  const { runbook, operations, markers, events, samples, steps, faults, interruption } = record
  if (!runbook.topology.withholdsText) return record
  const observed = withoutAcceptedLines(record.evidence, runbook)
  const filter = createFilter(runbook, listStatedFolders(observed, runbook))
  const lines = mapStrings({ operations, events, samples }, createFilter(runbook))
  const others = mapStrings({ evidence: observed, markers, interruption }, filter)
  return { ...record, ...lines, ...others, ...withoutQuotedOutput({ steps, faults }), logs: [] }
}
