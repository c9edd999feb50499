// Checks the history of a `register` drill with Porcupine (src/containers/porcupine/).
import { writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { z } from 'zod'
import { formatCount, formatMs } from '#schema/values.ts'
import type { ConsistencyInput } from '#judge/measure/workloads/check.ts'
import type { Linearizability } from '#schema/journal/consistency.ts'
import { messageOf } from '#util/errors.ts'
import type { Job } from '#world/running-world.ts'

type Input = Pick<ConsistencyInput, 'operations' | 'replicas' | 'missing'>

const memoryBytes = 2 ** 30
/** Allowance for parsing the input and rendering the page. */
const overheadMs = 30_000
const output = z.object({ illegal: z.array(z.string()), undecided: z.number(), page: z.base64().nullable() })

function entry(actor: string, type: string, value: unknown, sentMs: number, doneMs: number) {
  const [callNs, returnNs] = [Math.round(sentMs * 1e6), Math.round(doneMs * 1e6)]
  return { actor, type, value: JSON.stringify([value].flat()), callNs, returnNs }
}

/** Splits the history by key. It is linearizable if the history of each key is (Herlihy and Wing, 1990, theorem 1). */
function historiesOf({ operations, replicas }: Input) {
  const endMs = operations.reduce((latest, { doneMs }) => Math.max(latest, doneMs), 0)
  const sorted = operations.toSorted((left, right) => left.sentMs - right.sentMs)
  return [...Map.groupBy(sorted, ({ key }) => key)].flatMap(([key, keyOperations]) => {
    const finals = [...(replicas?.values() ?? [])].map((values) => values?.get(key))
    // The final value is added to the history as a read only if all replicas agree on it, because a single replica may
    // lag even in a linearizable store.
    const final = new Set(finals.map(String)).size === 1 ? finals[0] : undefined
    const observed = new Set(
      [final, ...keyOperations.filter(({ kind }) => kind === 'read').map(({ value }) => value)].flat(),
    )
    const entries = keyOperations.flatMap(({ area, kind, outcome, value, sentMs, doneMs }) => {
      if (outcome === 'ok') return entry(area, kind === 'write' ? 'put' : 'get', value, sentMs, doneMs)
      // A write whose outcome is unknown may take effect at any later time, so it is modeled as returning after
      // everything else. If no read saw its value, it is omitted, because it cannot change the result and would only
      // slow the check.
      const isPending = kind === 'write' && outcome === 'unknown' && observed.has(value)
      return isPending ? entry(area, 'put', value, sentMs, endMs + 3) : []
    })
    if (final !== undefined) entries.push(entry('final read', 'get', final, endMs + 1, endMs + 2))
    return entries.length === 0 ? [] : { key, operations: entries }
  })
}

/** Writes Porcupine's visualization to `pageFile`. Never rejects: an error makes the result unknown. */
export async function checkLinearizability(
  porcupine: Job,
  input: Input,
  pageFile: string,
  timeoutMs = 30_000,
): Promise<Linearizability> {
  const unknown = (reason: string): Linearizability => ({ isLinearizable: null, reason, visualization: null })
  if (input.missing !== null) return unknown(input.missing)
  if (!input.operations.some(({ outcome }) => outcome === 'ok')) return unknown('no operation succeeded')
  const histories = historiesOf(input)
  const keys = formatCount(histories.length, 'key')
  try {
    const reply = await porcupine({ timeoutMs, histories }, { memoryBytes, limitMs: timeoutMs + overheadMs })
    const { illegal, undecided, page } = output.parse(reply)
    if (page === null)
      return unknown(`the check of ${undecided} of ${keys} timed out after ${formatMs(timeoutMs)}; raise load.keys`)
    await writeFile(pageFile, page, 'base64')
    const isLinearizable = illegal.length === 0
    const violations = `violations in ${undecided > 0 ? 'at least ' : ''}${illegal.length} of ${keys}, first ${illegal[0]}`
    return {
      isLinearizable,
      reason: isLinearizable ? `${keys} checked` : violations,
      visualization: basename(pageFile),
    }
  } catch (error) {
    return unknown(`Porcupine did not finish: ${messageOf(error)}`)
  }
}
