// Gives a workload that only writes its `verify`.
import { withDatabase } from '#databases/url.ts'
import type { ReadyOptions } from '#stacks/plugin.ts'
import { type KeyColumn, keySearchReply } from '#schema/load/search.ts'
import { EditNeeded, reasonOf } from '#util/errors.ts'
import { escapeDollars } from '#util/json-strings.ts'
import type { Definition } from '../definition.ts'
import type { ComposeWorld } from '../health.ts'
import { displayPath } from '../source-file.ts'
import { addToTopology, toFlow } from './edit-topology.ts'

const visibleWithinMs = 5000
const searchTimeoutMs = 120_000
const maxListed = 10

/** @param statedUrl that of the dependency, with its variables */
function formatVerify(
  { query, embedded, database }: KeyColumn,
  statedUrl: string,
  flags: { guessed?: true } = {},
): string {
  const url = database && withDatabase(statedUrl, database)
  return `verify: ${toFlow({ url, query: escapeDollars(query), embedded: embedded || undefined, ...flags })}`
}

const repeatsKeys = ({ rows }: KeyColumn): boolean => rows.some((count) => count > 1)

function describeIncomplete({ query, rows }: KeyColumn): string {
  const found = rows.filter(Boolean).length
  return `${query} returns ${found === 0 ? 'only shortened or altered keys' : `only ${found} of ${rows.length} keys`}`
}

function describeChoice(column: KeyColumn, statedUrl: string): string {
  return formatVerify(column, statedUrl) + (repeatsKeys(column) ? ' # repeats each key: narrow it to one row' : '')
}

/** The columns of one table, such as a name and its slug, are lost together, so the best one stands for the table. */
export function chooseColumn(
  columns: readonly KeyColumn[],
  statedUrl: string,
): KeyColumn | { question: string; details: string[] } {
  const rank = (column: KeyColumn): number => 2 * Number(repeatsKeys(column)) + Number(column.embedded)
  const complete = columns.filter(({ rows }) => !rows.includes(0)).toSorted((left, right) => rank(left) - rank(right))
  const choices = [...Map.groupBy(complete, ({ database, table }) => `${database}/${table}`).values()].map(
    ([best]) => best!,
  )
  const [first] = choices
  if (first === undefined)
    return {
      question:
        'the write succeeds, but no column of the database keeps every key. Put {key} in a field that is stored unchanged, or add "read" or "verify".',
      details: columns.map(describeIncomplete),
    }
  // The record itself may have a normalized key, and only an audit log the original.
  const altered = columns.filter(
    ({ table, rows }) => !rows.some(Boolean) && choices.every((choice) => choice.table !== table),
  )
  if (choices.length === 1 && altered.length === 0 && !repeatsKeys(first)) return first
  return {
    question:
      'each key is stored more than once. Which is the record that must not be lost? Add its line to the workload:',
    details: [...choices.map((column) => describeChoice(column, statedUrl)), ...altered.map(describeIncomplete)],
  }
}

/** @throws EditNeeded unless exactly one table keeps the keys */
export async function addKeyColumn(
  world: ComposeWorld,
  { file, topology, clients }: Definition,
  { note, say }: ReadyOptions,
): Promise<void> {
  const { service, site } = topology.dependencies![0]!
  const locate = (message: string): string => file.describe({ path: ['workload', 'write'], message })
  note?.(`searching ${service} for the written keys`)
  const withinMs = Math.max(visibleWithinMs, topology.effect?.withinMs ?? 0)
  const body = { url: Object.values(clients)[0]!.stores![service], withinMs }
  const call = {
    method: 'POST',
    path: '/key-search',
    body,
    reply: keySearchReply,
    timeoutMs: withinMs + searchTimeoutMs,
  } as const
  const { columns } = await world.gateway.control(`client.${site}`, call).catch((error: unknown) => {
    throw new EditNeeded(
      locate(`the search for the keys failed: ${reasonOf(error)}. Correct the write, or add "verify".`),
    )
  })
  const stated = file.data as { readonly dependencies: Readonly<Record<string, { readonly url: string }>> }
  const statedUrl = stated.dependencies[service]!.url
  const choice = chooseColumn(columns, statedUrl)
  if ('question' in choice)
    throw new EditNeeded([locate(choice.question), ...choice.details.slice(0, maxListed)].join('\n'))
  const verify = formatVerify(choice, statedUrl, { guessed: true })
  const yaml = `# firedrill found the written keys here.\n${verify}`
  await addToTopology(file, { parent: ['workload'], yaml })
  say?.(`found the written keys in ${service}, and added this to ${displayPath(file.path)}:\n${world.redact(verify)}`)
}
