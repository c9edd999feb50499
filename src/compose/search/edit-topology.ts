// Adds the results of a search to the user's topology file. The existing text stays exactly as it is.
import { access, chmod, constants, readFile, realpath, rename, rm, stat, writeFile } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import { isMap, isScalar, isSeq, parse, type ParsedNode, parseDocument, stringify } from 'yaml'
import type { SourceFile } from '#plan/files/source-file.ts'
import { EditNeeded, messageOf } from '#util/errors.ts'
import { displayPath } from '../load/source-file.ts'

export const foundComment = '# firedrill found these requests. Delete "workload" to search again.'
export const checkComment = `# This measures availability only. To find lost writes and read-only connections too,
# add a "write" request with "firedrill record".`

export const toFlow = (value: unknown): string =>
  stringify(value, { collectionStyle: 'flow', singleQuote: true, lineWidth: 0 }).trim()

const combine = (existing: unknown, value: unknown): unknown =>
  Array.isArray(existing) ? existing.concat(value) : value

function insert(text: string, mapping: ParsedNode, yaml: string): string {
  const [start] = mapping.range
  if (!isMap(mapping)) return text
  const endOf = ({ range }: ParsedNode): number => text.slice(0, range[1]).trimEnd().length
  const [name, value] = Object.entries(parse(yaml) as object)[0]!
  const existing = mapping.items.find(({ key }) => isScalar(key) && key.value === name)?.value
  const newline = text.includes('\r\n') ? '\r\n' : '\n'
  /** Adds the lines after the one with the offset `end`, in the column of the offset `from`. */
  const addLines = (lines: readonly string[], from: number, end: number): string => {
    const lineEnd = end + text.slice(end).search(/\r?\n|$/)
    const indent = ' '.repeat(from - text.lastIndexOf('\n', from) - 1)
    return text.slice(0, lineEnd) + lines.map((line) => newline + indent + line).join('') + text.slice(lineEnd)
  }
  if (isSeq(existing) && !existing.flow) {
    const items = yaml.split('\n').flatMap((line) => (line.startsWith('  ') ? line.slice(2) : []))
    return addLines(items, existing.range[0], endOf(existing))
  }
  const lastItem = isSeq(existing) ? existing.items.at(-1) : undefined
  // Writing the existing items again would change a number such as 1.10.
  if (lastItem !== undefined)
    return `${text.slice(0, endOf(lastItem))}, ${[value].flat().map(toFlow).join(', ')}${text.slice(endOf(lastItem))}`
  if (existing)
    return text.slice(0, existing.range[0]) + toFlow(combine(existing.toJSON(), value)) + text.slice(endOf(existing))
  const last = mapping.items.findLast(({ key }) => !isScalar(key) || key.value !== 'drills')!
  const valueEnd = endOf(last.value ?? last.key)
  if (mapping.flow) return `${text.slice(0, valueEnd)}, ${toFlow(parse(yaml)).slice(2, -2)}${text.slice(valueEnd)}`
  return addLines(yaml.split('\n'), start, valueEnd)
}

/**
 * @param yaml one top-level key with its value and comments. It is appended to an existing list, and replaces any other value.
 * @throws Error if the result would not have exactly the intended meaning
 */
export function withAddition(text: string, yaml: string): string {
  const document = parseDocument(text)
  const edited = insert(text, document.contents as ParsedNode, yaml)
  for (const [key, value] of Object.entries(parse(yaml) as object))
    document.set(key, combine((document.toJS() as Record<string, unknown>)[key], value))
  if (isDeepStrictEqual(parse(edited), document.toJS())) return edited
  throw new Error('its layout is not supported')
}

async function editAtomically(path: string, edit: (text: string) => string): Promise<void> {
  await access(path, constants.W_OK)
  const temporary = `${path}.${process.pid}.tmp`
  try {
    await writeFile(temporary, edit(await readFile(path, 'utf8')), { mode: 0o600, flush: true })
    await chmod(temporary, (await stat(path)).mode)
    await rename(temporary, path)
  } finally {
    await rm(temporary, { force: true })
  }
}

/**
 * @param additions each has one top-level key
 * @param prepare changes the file's text first
 * @throws EditNeeded with the text to add, if the file cannot be changed
 */
export async function addToTopology(
  file: SourceFile,
  additions: readonly string[],
  prepare = (text: string) => text,
): Promise<void> {
  try {
    if (file.overrides.some(({ path }) => path[0] === 'workload')) throw new Error('--set changes its workload')
    await editAtomically(await realpath(file.path), (text) => additions.reduce(withAddition, prepare(text)))
  } catch (error) {
    const [reason] = messageOf(error).split('\n')
    throw new EditNeeded(
      `cannot edit ${displayPath(file.path)} (${reason}). Add this yourself:\n${additions.join('\n').trim()}`,
    )
  }
}
