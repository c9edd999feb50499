// Escapes text for XML and HTML content and attributes. Characters that XML forbids become U+FFFD.
export function escapeMarkup(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
    .replace(/[^\t\n\r\u{20}-\u{D7FF}\u{E000}-\u{FFFD}\u{10000}-\u{10FFFF}]/gu, '\u{FFFD}')
}

/** Escapes text for HTML and prevents line breaks inside short link names such as `a -> b`. */
export function escapeProse(text: string): string {
  return escapeMarkup(text).replaceAll(
    /(?<![\w*,|-])[\w*,|-]{1,16} (?:&lt;)?-&gt; [\w*|-]{1,16}(?![\w*|-])/g,
    (link) => `<span class="link-name">${link}</span>`,
  )
}
