// Reads HTML with a parser, so that the order, quoting and escaping of attributes do not matter.
import { selectAll } from 'css-select'
import type { AnyNode, Element } from 'domhandler'
import { parseDocument } from 'htmlparser2'

/**
 * The elements that match a CSS selector, in document order.
 * @throws Error if the selector is invalid
 */
export function selectElements(selector: string, html: string): readonly Element[] {
  return selectAll<AnyNode, Element>(selector, parseDocument(html))
}

/**
 * An attribute of the first element that matches. By default, it is the value of a field or the content of a `meta`.
 * @throws Error if the selector is invalid
 */
export function selectValue(
  { selector, attribute }: { readonly selector: string; readonly attribute?: string | undefined },
  html: string,
): string | undefined {
  const attributes = selectElements(selector, html)[0]?.attribs ?? {}
  return attribute === undefined ? (attributes['value'] ?? attributes['content']) : attributes[attribute.toLowerCase()]
}

export function asksForPassword(html: string): boolean {
  // The regular expression is a quick test that avoids parsing most pages.
  return /type=["']?password/i.test(html) && selectElements('input[type=password]', html).length > 0
}
