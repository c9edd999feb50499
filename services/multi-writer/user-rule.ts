// Loads and tests a user's merge rule. This runs the user's code, so only containers may import it.
import { once } from 'node:events'
import { inspect, isDeepStrictEqual } from 'node:util'
import { createContext, Script } from 'node:vm'
import { Worker } from 'node:worker_threads'
import { messageOf } from '#util/errors.ts'
import { SeededRandom } from '#util/random.ts'
import { withTimeout } from '#util/wait.ts'
import type { MergeValues } from './core/by-value.ts'
import { type Value, valueSchema } from './core/values.ts'

const callLimitMs = 1000
const rounds = 300
const urlOf = (source: string): string => `data:text/javascript;base64,${Buffer.from(source).toString('base64')}`
const show = JSON.stringify

/** The returned function throws if the module's `merge` throws, hangs or returns an invalid value. */
export async function loadMerge(source: string): Promise<MergeValues> {
  const { merge } = (await import(urlOf(source))) as { merge?: MergeValues }
  if (typeof merge !== 'function') throw new Error('it does not export a function merge(left, right)')
  // The context is not a sandbox. It only provides the timeout, which also interrupts a synchronous loop.
  const [context, script] = [createContext(), new Script('call()')]
  return (left, right) => {
    context['call'] = () => merge([...left], [...right])
    try {
      const result: unknown = script.runInContext(context, { timeout: callLimitMs })
      const { data } = valueSchema.safeParse(result)
      if (data === undefined) throw new Error(`it returned ${inspect(result)} instead of a list of safe integers`)
      return data
    } catch (cause) {
      throw new Error(`merge(${show(left)}, ${show(right)}) failed: ${messageOf(cause)}`, { cause })
    }
  }
}

/** Uses only values that puts and merges can produce, and small ones first so that a counterexample is short. */
function checkLaws(merge: MergeValues): void {
  const random = new SeededRandom(1, 0)
  const generate = (bound: number, depth: number): Value =>
    depth > 0 && random.withProbability(0.7)
      ? merge(generate(bound, depth - 1), generate(bound, depth - 1))
      : [random.between(-bound, bound)]
  for (let round = 0; round < rounds; round += 1) {
    const next = (): Value => generate(2 ** (2 + (round % 50)), Math.floor((4 * round) / rounds))
    const [x, y, z] = [next(), next(), next()]
    const expectEqual = (law: string, sides: Record<string, Value>): void => {
      const [left, right] = Object.values(sides)
      if (isDeepStrictEqual(left, right)) return
      const results = Object.entries(sides).map(([call, result]) => `${call} is ${show(result)}`)
      throw new Error(`it is not ${law}: for x = ${show(x)}, y = ${show(y)}, z = ${show(z)}, ${results.join(' but ')}`)
    }
    const merged = merge(x, y)
    expectEqual('commutative', { 'merge(x, y)': merged, 'merge(y, x)': merge(y, x) })
    expectEqual('idempotent', { 'merge(x, x)': merge(x, x), x })
    expectEqual('associative', {
      'merge(merge(x, y), z)': merge(merged, z),
      'merge(x, merge(y, z))': merge(x, merge(y, z)),
    })
  }
}

/** Describes the module's first defect in one line, or returns null. */
export async function findDefect(source: string, loadLimitMs = 10_000): Promise<string | null> {
  // Only another thread can time out a loop at the module's top level.
  const trial = new Worker(new URL(urlOf(source)))
  try {
    const [exitCode] = await withTimeout(once(trial, 'exit'), loadLimitMs, 'it did not finish loading')
    if (exitCode !== 0) return 'it did not finish loading'
    checkLaws(await loadMerge(source))
    return null
  } catch (error) {
    return messageOf(error).replaceAll(urlOf(source), 'the module').replaceAll(/\s+/g, ' ')
  } finally {
    await trial.terminate()
  }
}
