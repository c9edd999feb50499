// Reads the text of a response's body, which may be HTML, JSON or plain text.
import { is, selectAll } from 'css-select'
import { type AnyNode, type Element, hasChildren, isTag, isText } from 'domhandler'
import { DomUtils, parseDocument } from 'htmlparser2'
import { stringsIn } from './json-strings.ts'
import { parseJson } from './parse-json.ts'
import type { Redact } from './secrets.ts'

const maxLength = 300

const invisible =
  'script, style, template, noscript, svg, select, [hidden], [style*="display:none"], [style*="display: none"]'
const navigation = 'nav, aside, footer, [role=navigation], [role=banner], [role=menu]'
const alerts =
  '[role=alert], .error, .errors, .errorlist, .error-message, .field-error, .flash-error, .alert-danger, .alert-error, .invalid-feedback, .exception_value'
const inlineTags = new Set(['a', 'abbr', 'b', 'code', 'em', 'i', 'kbd', 'mark', 'small', 'span', 'strong', 'u'])
const messageKey = /^(errors?|error[-_]?(message|description)|messages?|msg|details?|title|reason|description)$/i

const oneLine = (text: string): string => text.replaceAll(/\s+/g, ' ').trim()

/** Whether a body is markup, even if it starts with text: PHP prints its warnings before the markup. */
const isMarkup = (body: string): boolean =>
  body.trimStart().startsWith('<') || (parseJson(body) === null && /<\/[a-z]+>/i.test(body))

/** The texts of the blocks under a node, without the elements that match `omitted`. */
function blocksIn(root: AnyNode, omitted: string): readonly string[] {
  const skipped = new Set<AnyNode>(selectAll<AnyNode, Element>(omitted, root))
  const blocks = ['']
  // Use an explicit stack, because unclosed tags can nest too deeply for recursion. A null entry marks the end of a
  // block.
  const pending: (AnyNode | null)[] = [root]
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    if (node === null) blocks.push('')
    else if (isText(node)) blocks[blocks.length - 1] += node.data
    else if (hasChildren(node) && !skipped.has(node)) {
      const edge = isTag(node) && inlineTags.has(node.name) ? [] : [null]
      for (const next of [...edge, ...node.children.toReversed(), ...edge]) pending.push(next)
    }
  }
  return blocks.map(oneLine).filter((block) => block !== '')
}

function isInside(element: Element, selector: string): boolean {
  for (let node: AnyNode | null = element; node !== null; node = node.parent)
    if (isTag(node) && is<AnyNode, Element>(node, selector)) return true
  return false
}

/** The whole text that a reader sees, on one line. A body that is not markup is kept. */
export function visibleText(body: string): string {
  return isMarkup(body) ? blocksIn(parseDocument(body), invisible).join(' ') : oneLine(body)
}

/** The distinct texts of a response. They may contain secrets. */
export interface PageText {
  readonly isMarkup: boolean
  /** The texts without navigation, the most informative first. For JSON, these are its strings and its quoted keys. */
  readonly content: readonly string[]
  readonly titles: readonly string[]
  /** For JSON, the quoted keys of its object, or of the first element of its list. */
  readonly headings: readonly string[]
  /** The sentences in a page's scripts, which may display them. */
  readonly scripted: readonly string[]
}

function literalsIn(script: string): readonly string[] {
  const literals = script.matchAll(/"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'/g)
  return Array.from(literals, ([, double, single = '']) => oneLine(double ?? single))
}

function readMarkup(html: string): PageText {
  const document = parseDocument(html)
  const omitted = `${invisible}, ${navigation}`
  const textsOf = (selector: string): readonly string[] =>
    selectAll<AnyNode, Element>(selector, document)
      .filter((element) => !isInside(element, omitted))
      .flatMap((element) => blocksIn(element, omitted))
  const ranked = [...[alerts, 'title', 'h1, h2', 'main, [role=main]'].flatMap(textsOf), ...blocksIn(document, omitted)]
  const scripts = selectAll<AnyNode, Element>('script', document).map((script) => DomUtils.textContent(script))
  return {
    isMarkup: true,
    content: [...new Set(ranked)],
    titles: textsOf('title'),
    headings: textsOf('h1'),
    scripted: [...new Set(scripts.flatMap(literalsIn))].filter((text) => /^\p{Lu}\S* /u.test(text)),
  }
}

/** Extracts the texts from a JSON string, which may itself contain HTML, or JavaScript for the browser. */
function textsInString(text: string): readonly string[] {
  if (isMarkup(text)) return readMarkup(text).content
  return /\(["'].*\);/s.test(text) ? literalsIn(text) : [oneLine(text)]
}

export function readPage(body: string): PageText {
  if (isMarkup(body)) return readMarkup(body)
  const plain = { isMarkup: false, titles: [], scripted: [] }
  const json = parseJson(body)
  if (typeof json !== 'object' || json === null) {
    const sentences = body.split(/\n|(?<=[.:;!?])\s/).map(oneLine)
    return { ...plain, content: sentences.filter((sentence) => sentence !== ''), headings: [] }
  }
  const [item] = [json].flat() as unknown[]
  const headings = typeof item === 'object' ? Object.keys(item ?? {}).map((key) => JSON.stringify(key)) : []
  const strings = stringsIn(json).flatMap(({ text }) => textsInString(text))
  return { ...plain, content: [...new Set([...strings, ...headings])], headings }
}

export const shorten = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text

function messagesIn(json: unknown): readonly string[] {
  return stringsIn(json)
    .filter(({ path }) => messageKey.test(path.findLast((key) => typeof key === 'string') ?? ''))
    .map(({ text }) => oneLine(text))
}

/**
 * The text that best explains an error response, on one short line. For a page, alerts, the title and headings come
 * first, and navigation is left out. For JSON, it is the messages, or else the whole body.
 */
export function errorText(body: string, redact: Redact): string {
  const redacted = redact(body)
  const parts = isMarkup(redacted) ? readMarkup(redacted).content : messagesIn(parseJson(redacted))
  // Redact again, because decoding HTML or JSON can reveal a secret that was escaped.
  return shorten(redact([...new Set(parts)].join(' | ') || visibleText(redacted)), maxLength)
}
