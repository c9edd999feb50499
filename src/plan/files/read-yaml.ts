// Reads untrusted YAML with limits on memory and time, and reports every failure as a validation error.
import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Alias,
  type Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  type LineCounter,
  type Node,
  parseDocument,
  visit,
  type YAMLMap,
  type YAMLParseError,
  type YAMLWarning,
} from 'yaml'
import { toPrintable } from '#schema/names.ts'
import { expansionLimit, maxExpandedLength } from '#schema/values.ts'
import { decodeText } from './decode-text.ts'
import { expandTree, isMergeKey } from './expand-tree.ts'
import { RunbookInvalid } from './problems.ts'
import { textOf } from './scalars.ts'

const tooDeep = 'the YAML is nested too deeply'
const maxFileBytes = 256 * 1024
/** The size that each YAML node adds to the expanded length, so that empty values count towards the limit too. */
const nodeOverhead = 4
const readTimeoutMs = 10_000
const writerTimeoutMs = 1000
const pipePollMs = 20

/** A type of YAML file: its name in error messages ("a runbook") and its parsing limits. */
export interface YamlKind {
  readonly label: string
  readonly maxAliases: number
  /** Whether unknown YAML tags are accepted. */
  readonly allowsCustomTags: boolean
}
/** The parsing limits of a runbook. `maxAliases` has the YAML library's default value. */
const runbookKind: YamlKind = { label: 'a runbook', maxAliases: 100, allowsCustomTags: false }
/** Maximum syntax tree depth. Each nested mapping counts twice: once for the mapping and once for its entry. */
const maxDepth = 100

/** @throws RunbookInvalid if the file is unreadable, too large, or not UTF-8 */
export async function readText(file: string, { label } = runbookKind): Promise<string> {
  return decodeText(await readBytes(file, label), file)
}

async function readBytes(file: string, label: string): Promise<Buffer> {
  const shown = toPrintable(file)
  try {
    // Without O_NONBLOCK, opening a pipe that has no writer would block forever.
    await using handle = await open(file, constants.O_RDONLY | constants.O_NONBLOCK)
    const isPipe = (await handle.stat()).isFIFO()
    const chunks: Buffer[] = []
    let length = 0
    // Read in chunks, because pipes and devices do not report a size.
    while (length <= maxFileBytes) {
      const chunk = await readSome(handle, isPipe && length === 0)
      if (chunk.length === 0) return Buffer.concat(chunks)
      chunks.push(chunk)
      length += chunk.length
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const found: Readonly<Record<string, string>> = {
      EISDIR: 'it is a folder',
      EACCES: 'permission denied',
      EAGAIN: `no input arrived within ${readTimeoutMs / 1000} s`,
    }
    throw new RunbookInvalid([`${shown}: cannot read the file: ${found[code ?? ''] ?? message}`])
  }
  throw new RunbookInvalid([tooLong(shown, label)])
}

/**
 * @param awaitsWriter retry briefly at end of file, which a pipe reports until its writer has opened it
 * @throws Error with the code EAGAIN if a pipe or terminal provides no input in time
 */
async function readSome(handle: FileHandle, awaitsWriter: boolean): Promise<Buffer> {
  const startedMs = performance.now()
  for (;;) {
    const spentMs = performance.now() - startedMs
    try {
      const { bytesRead, buffer } = await handle.read(Buffer.alloc(65_536), 0, 65_536, null)
      if (bytesRead > 0 || !awaitsWriter || spentMs > writerTimeoutMs) return buffer.subarray(0, bytesRead)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN' || spentMs > readTimeoutMs) throw error
    }
    await sleep(pipePollMs)
  }
}

function tooLong(file: string, label: string): string {
  return `${file}: the file is too large; the limit for ${label} is ${maxFileBytes / 1024} KiB`
}

/** @throws RunbookInvalid if nested aliases expand excessively (the "billion laughs" attack) */
export function toPlain(document: Document, file: string, { label, maxAliases } = runbookKind): unknown {
  try {
    if (expandedLength(document.contents, new Map()) > maxExpandedLength)
      throw new RangeError(`the limit is ${expansionLimit}; use fewer aliases`)
    return document.toJS({ maxAliasCount: maxAliases })
  } catch (error) {
    throw new RunbookInvalid([
      `${file}:1:1: the aliases expand to too much data for ${label}: ${(error as Error).message}`,
    ])
  }
}

export function isMapping(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/**
 * Estimates a node's size after its aliases are expanded. The YAML library's own alias limit is not enough: it ignores
 * the size of the anchored value, and does not count empty collections at all.
 */
function expandedLength(node: unknown, anchors: Map<string, { length: number }>): number {
  if (isAlias(node)) return anchors.get(node.source)?.length ?? 0
  if (isPair(node)) return expandedLength(node.key, anchors) + expandedLength(node.value, anchors)
  if (!isScalar(node) && !isCollection(node))
    return typeof node === 'string' || node instanceof Uint8Array ? node.length : 0
  const total = { length: nodeOverhead }
  if (node.anchor !== undefined) anchors.set(node.anchor, total)
  for (const child of isScalar(node) ? [node.value] : node.items) total.length += expandedLength(child, anchors)
  return total.length
}

/** The index of the first control character; -1 if there is none. */
function unreadableAt(text: string): number {
  return text.split('').findIndex((character) => {
    const code = character.charCodeAt(0)
    return (code < 0x20 && !'\t\n\r'.includes(character)) || code === 0x7f
  })
}

/**
 * Finds the offset of the likely mistake. The parser reports an unclosed bracket or quote at the end of the value, and
 * an over-indented line at the preceding value.
 */
function causeOf({ message, pos: [at] }: YAMLParseError | YAMLWarning, document: Document, text: string): number {
  if (/^Flow (map|sequence)|^Missing closing/.test(message)) {
    let opened = at
    visit(document, {
      Node(_key, node) {
        const quoted = isScalar(node) && (node.type === 'QUOTE_SINGLE' || node.type === 'QUOTE_DOUBLE')
        const opens = message.startsWith('Flow') ? isCollection(node) && node.flow === true : quoted
        const [start = at, end = at] = node.range ?? []
        if (opens && start < at && (end >= at || text.slice(end, at).trim() === '')) opened = start
      },
    })
    return opened
  }
  if (/^Nested mappings|^Implicit keys|implicit map key/.test(message)) {
    const colonAt = at + text.slice(at).search(/:\s/)
    const lineAt = text.lastIndexOf('\n', colonAt) + 1
    const isValue = text.slice(text.lastIndexOf('\n', at) + 1, at).includes(': ')
    if (isValue && colonAt > at && lineAt > at) return lineAt + text.slice(lineAt).search(/\S/)
  }
  // Skip comments, which cannot be the cause.
  return at + (/^(?:[ \t]*#.*\n)+[ \t]*/.exec(text.slice(at))?.[0].length ?? 0)
}

function explain({ code, message, pos: [at] }: YAMLParseError | YAMLWarning, text: string): string {
  const start = text.lastIndexOf('>', at)
  const [comparison] = /^>=? *\d[^,}#\n]*/.exec(text.slice(start)) ?? []
  if (comparison !== undefined && at < start + comparison.length)
    return `a value that starts with > needs quotes. Write '${comparison.trim()}'.`
  const isMisaligned =
    code === 'BAD_INDENT' || /^(Nested mappings|Implicit keys)|implicit map key|without - indicator/.test(message)
  const hint =
    isMisaligned && !message.startsWith('Flow')
      ? '. Check the indentation: the entries of a block must start in the same column.'
      : ''
  return `${message.split('\n')[0]}${hint}`
}

const needsQuotes = (placeholder: string): string =>
  `YAML reads ${placeholder} as a mapping. Add quotes around the whole value, as in '…${placeholder}…'.`

/** Finds a placeholder such as `{key}` or `{local:a,b}` that starts at a syntax error, or ends just before it. */
function unquotedPlaceholderAt(text: string, errorAt: number): { offset: number; message: string } | undefined {
  const offset = text.lastIndexOf('{', text[errorAt] === '{' ? errorAt : errorAt - 1)
  const [placeholder] = /^\{(\w+|local:[\w,-]+)\}/.exec(text.slice(offset)) ?? []
  if (placeholder === undefined || errorAt > offset + placeholder.length + 1) return undefined
  return { offset, message: needsQuotes(placeholder) }
}

/** Refuses an unquoted placeholder. In a request, `text: {key}` is valid YAML, but would send `{ "key": null }`. */
function refuseBarePlaceholders(document: Document, text: string, refuse: Refuse): void {
  for (const requests of [document.get('workload', true), document.get('external', true)])
    if (isMap(requests))
      visit(requests, {
        Map(_key, { range }) {
          const [start = 0, end = 0] = range ?? []
          const [, name] = /^\{ *(\w+) *\}$/.exec(text.slice(start, end)) ?? []
          if (name !== undefined) refuse(start, needsQuotes(`{${name}}`))
        },
      })
}

type Refuse = (offset: number, message: string) => never

/** A space that YAML does not treat as one, in the indentation, after a dash or after a key. */
const noBreakSpace = /(?<=^(?:[ \t]{0,200}-?|[ \t]{0,200}[\w.-]{1,200}:))[\u00A0\u2007\u202F]/m

/** Refuses the no-break spaces that come with text from a web page. They are valid in a value, but not around it. */
function refuseNoBreakSpaces(document: Document, text: string, refuse: Refuse): void {
  if (!/[\u00A0\u2007\u202F]/.test(text)) return
  visit(document, {
    Scalar(key, { type, range }) {
      const [start = 0, end = 0] = range ?? []
      const followsKey = key === 'value' && /\S/.test(text.slice(text.lastIndexOf('\n', start) + 1, start))
      const index = type === 'PLAIN' ? text.slice(start, end).search(noBreakSpace) : -1
      const isInFirstLine = !text.slice(start, start + index).includes('\n')
      if (index >= 0 && !(followsKey && isInFirstLine))
        refuse(start + index, 'this is a no-break space, which YAML reads as text. Replace it with an ordinary space.')
    },
  })
}

/**
 * The reader of all YAML that users write. The result has no aliases and no merge keys.
 * @throws RunbookInvalid if the text is not valid YAML or exceeds the limits of `kind`
 */
export function readYaml(file: string, source: string, lineCounter: LineCounter, kind = runbookKind): Document {
  // YAML allows a lone carriage return as a line break, but the library does not.
  const text = source.replaceAll(/\r(?!\n)/g, '\n')
  const refuse: Refuse = (offset, message) => {
    const { line, col } = lineCounter.linePos(offset)
    throw new RunbookInvalid([`${file}:${Math.max(line, 1)}:${Math.max(col, 1)}: ${message}`])
  }
  if (text.length > maxFileBytes) throw new RunbookInvalid([tooLong(file, kind.label)])
  const junkAt = unreadableAt(text)
  if (junkAt >= 0) {
    const before = text.slice(0, junkAt).split('\n')
    const code = text.charCodeAt(junkAt)
    const found = `the character 0x${code.toString(16).padStart(2, '0')}`
    throw new RunbookInvalid([
      `${file}:${before.length}:${(before.at(-1)?.length ?? 0) + 1}: expected text in UTF-8, found ${found}`,
    ])
  }
  let document: Document
  try {
    // The library's duplicate key check is quadratic, so `refuseKeys` replaces it.
    document = parseDocument(text, { lineCounter, prettyErrors: false, uniqueKeys: false })
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    return refuse(0, tooDeep)
  }
  refuseNoBreakSpaces(document, text, refuse)
  // Report only the first error, which usually causes the others. Warnings indicate unknown tags.
  const wrong = [...document.errors, ...(kind.allowsCustomTags ? [] : document.warnings)]
  const [broken] = wrong.toSorted((left, right) => left.pos[0] - right.pos[0])
  const fenceAt = broken === undefined ? -1 : text.search(/^```/m)
  if (fenceAt >= 0) return refuse(fenceAt, 'this line is a Markdown code fence, which is not YAML. Remove it.')
  if (broken !== undefined && text.startsWith('${', broken.pos[0] - 1))
    return refuse(broken.pos[0] - 1, 'a value that contains ${...} must be quoted inside { }')
  const placeholder = broken && unquotedPlaceholderAt(text, broken.pos[0])
  if (placeholder !== undefined) return refuse(placeholder.offset, placeholder.message)
  if (broken?.code === 'MULTIPLE_DOCS')
    return refuse(broken.pos[0], 'the file contains a second YAML document after "---"; move it to a separate file')
  // The library reports a stack overflow as a parse error.
  if (broken !== undefined && /stack/i.test(broken.message)) return refuse(broken.pos[0], tooDeep)
  if (broken !== undefined) return refuse(causeOf(broken, document, text), `invalid YAML: ${explain(broken, text)}`)
  checkStructure(document, refuse, kind)
  refuseBarePlaceholders(document, text, refuse)
  // Detect excessive alias expansion before the aliases are copied.
  toPlain(document, file, kind)
  document.contents = expandTree(document.contents, (node, message) => refuse(startOf(node), message))
  return document
}

/** Checks depth, aliases and keys in one pass. The library's `resolve` would traverse the document for each alias. */
function checkStructure(document: Document, refuse: Refuse, { maxAliases }: YamlKind): void {
  const anchors = new Map<string, Node>()
  let aliases = 0
  visit(document, (_key, node, ancestors) => {
    if (ancestors.length > maxDepth) refuse(startOf(node), `the YAML is nested more than ${maxDepth / 2} levels deep`)
    if (isAlias(node)) {
      aliases += 1
      if (aliases > maxAliases) refuse(startOf(node), `the file has more than ${maxAliases} aliases`)
      refuseAlias(node, anchors.get(node.source), ancestors, refuse)
    } else if (isNode(node) && node.anchor !== undefined) anchors.set(node.anchor, node)
    if (isMap(node)) refuseKeys(node, refuse)
  })
}

function startOf(node: unknown): number {
  return (node as { readonly range?: readonly number[] | null } | null)?.range?.[0] ?? 0
}

function refuseAlias(alias: Alias, anchored: Node | undefined, ancestors: readonly unknown[], refuse: Refuse): void {
  if (anchored === undefined) refuse(startOf(alias), `the alias *${alias.source} has no preceding anchor`)
  if (ancestors.includes(anchored)) refuse(startOf(alias), `the alias *${alias.source} is circular`)
}

function refuseKeys(map: YAMLMap, refuse: Refuse): void {
  const seen = new Set<string>()
  for (const { key } of map.items) {
    if (!isScalar(key) && !isAlias(key)) refuse(startOf(key), 'expected text as a key, found a list or a mapping')
    if (!isScalar(key) || isMergeKey(key)) continue
    // zod would silently drop this key.
    if (key.value === '__proto__') refuse(startOf(key), 'the key __proto__ is not allowed')
    if (seen.has(textOf(key))) refuse(startOf(key), `duplicate key ${JSON.stringify(textOf(key))}`)
    seen.add(textOf(key))
  }
}
