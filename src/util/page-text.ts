// Reads the text of a response's body, which may be HTML, JSON or plain text.
import { is, selectAll } from 'css-select'
import { type AnyNode, type Element, hasChildren, isTag, isText } from 'domhandler'
import { DomUtils, parseDocument } from 'htmlparser2'
import { truncate } from '#schema/names.ts'
import { stringsIn } from './json-strings.ts'
import { parseJson } from './parse-json.ts'
import type { Redact } from './secrets.ts'

const maxLength = 300

const invisible =
  'script, style, template, noscript, svg, select, [hidden], [style*="display:none"], [style*="display: none"]'
const navigation = 'nav, aside, footer, [role=navigation], [role=banner], [role=menu]'
const outsideContent = `${invisible}, ${navigation}, time, [datetime]`
const alerts =
  '[role=alert], .error, .errors, .errorlist, .error-message, .field-error, .flash-error, .alert-danger, .alert-error, .invalid-feedback, .exception_value'
const inlineTags = new Set(['a', 'abbr', 'b', 'code', 'em', 'i', 'kbd', 'mark', 'small', 'span', 'strong', 'u'])
const messageKey = /^(errors?|error[-_]?(message|description)|messages?|msg|details?|title|reason|description)$/i

const errorTerms =
  /error|exception|fatal|fail|unavailable|not available|refused|unable|cannot|can't|could ?n[o']t|went wrong|timed? ?out|try again|maintenance|oops|fehler|erreur/i

/** Whether a text reads like an error message. Such words may choose a quotation, but must never earn a pass. */
export const isError = (text: string): boolean => errorTerms.test(text)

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

/** The texts of a response. They may contain secrets. */
export interface PageText {
  /**
   * The texts without navigation and times, in their order. The sentences in a page's scripts, which may display them,
   * come last. For JSON, these are its headings and then its strings.
   */
  readonly blocks: readonly string[]
  /** The main headings, or else the title. For JSON, the quoted keys of its object, or of its list's first element. */
  readonly headings: readonly string[]
}

function literalsIn(script: string): readonly string[] {
  const literals = script.matchAll(/"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'/g)
  return Array.from(literals, ([, double, single = '']) => oneLine(double ?? single))
}

/** The texts of the elements that match each selector in turn, without navigation. */
function selectTexts(document: AnyNode, selectors: readonly string[]): readonly string[] {
  return selectors
    .flatMap((selector) => selectAll<AnyNode, Element>(selector, document))
    .filter((element) => !isInside(element, outsideContent))
    .flatMap((element) => blocksIn(element, outsideContent))
}

function readMarkup(html: string): PageText {
  const document = parseDocument(html)
  const scripts = selectAll<AnyNode, Element>('script', document).map((script) => DomUtils.textContent(script))
  const scripted = scripts.flatMap(literalsIn).filter((text) => /^\p{Lu}\S* /u.test(text))
  const headings = selectTexts(document, ['h1'])
  return {
    blocks: [...blocksIn(document, outsideContent), ...scripted],
    headings: headings.length > 0 ? headings : selectTexts(document, ['title']),
  }
}

/** Extracts the texts from a JSON string, which may itself contain HTML, or JavaScript for the browser. */
function textsInString(text: string): readonly string[] {
  if (isMarkup(text)) return readMarkup(text).blocks
  return /\(["'].*\);/s.test(text) ? literalsIn(text) : [oneLine(text)]
}

export function readPage(body: string): PageText {
  if (isMarkup(body)) return readMarkup(body)
  const json = parseJson(body)
  if (typeof json !== 'object' || json === null) {
    const sentences = body.split(/\n|(?<=[.:;!?])\s/).map(oneLine)
    return { blocks: sentences.filter((sentence) => sentence !== ''), headings: [] }
  }
  const [item] = [json].flat() as unknown[]
  const headings = typeof item === 'object' ? Object.keys(item ?? {}).map((key) => JSON.stringify(key)) : []
  const strings = stringsIn(json).flatMap(({ text }) => textsInString(text))
  return { blocks: [...headings, ...strings.filter((text) => text !== '')], headings }
}

function rankedTextsIn(html: string): readonly string[] {
  const document = parseDocument(html)
  const prominent = selectTexts(document, [alerts, 'title', 'h1, h2', 'main, [role=main]'])
  return [...prominent, ...blocksIn(document, outsideContent)]
}

/** Chooses the text to quote. An error message is best, and a sentence tells more than a label. */
export function mostTelling(texts: readonly string[]): string {
  const rank = (text: string): number => 2 * Number(isError(text)) + Number(text.includes(' '))
  return texts.toSorted((left, right) => rank(right) - rank(left))[0] ?? ''
}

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
  const parts = isMarkup(redacted) ? rankedTextsIn(redacted) : messagesIn(parseJson(redacted))
  // Redact again, because decoding HTML or JSON can reveal a secret that was escaped.
  return truncate(redact([...new Set(parts)].join(' | ') || visibleText(redacted)), maxLength)
}
