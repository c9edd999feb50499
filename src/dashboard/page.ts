// Renders the dashboard's page as one response, with its script and style inline. Chromium aborts pending requests
// whenever Docker changes a network interface. It then retries the page but not a script, so a page with a separate
// script could stay blank.
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { bundle } from '#report/html/bundle.ts'
import { checkout } from '#world/host/checkout.ts'

const script = (): string => bundle('src/dashboard/client/main.tsx')
const style = (): string => bundle('src/dashboard/client/style.css')
const hashSource = (text: string): string => `'sha256-${hash('sha256', text, 'base64')}'`

/** The Content Security Policy directives that allow the page's own script and style, and no others. */
export const pageSources = { scriptSrc: [() => hashSource(script())], styleSrc: [() => hashSource(style())] }

export function renderPage(): string {
  const icon = readFileSync(join(checkout, 'src/dashboard/client/icon.svg'), 'base64')
  return `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8" />
    <meta name="viewport" content="width=device-width, initial-scale=1" />
    <meta name="color-scheme" content="light dark" />
    <title>firedrill</title>
    <link rel="icon" href="data:image/svg+xml;base64,${icon}" />
    <style>${style()}</style>
    <script type="module">${script()}</script>
  </head>
  <body>
    <div id="page"></div>
    <noscript>This page needs JavaScript to show live updates.</noscript>
  </body>
</html>
`
}
