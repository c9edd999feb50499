// The browser code of the reports and the dashboard. A clone bundles it when it is first needed, so it has no build step.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as Esbuild from 'esbuild'
import { checkout, isInstalled } from '#world/host/checkout.ts'

export const browserEntries = [
  'harness/report/browser/main.ts',
  'harness/report/ui/report.css',
  'lab/dashboard/client/main.ts',
  'lab/dashboard/client/style.css',
] as const
type BrowserEntry = (typeof browserEntries)[number]

export const browserOptions = { bundle: true, minify: true, write: false, absWorkingDir: checkout } as const

export const bundledFile = (entry: BrowserEntry): string => join('dist/browser', entry.replace(/\.ts$/, '.js'))

const bundles = new Map<BrowserEntry, string>()

/** Returns a script or style sheet with all its imports, minified and safe to inline in HTML. */
export function bundle(entry: BrowserEntry): string {
  if (isInstalled) return readFileSync(join(checkout, bundledFile(entry)), 'utf8')
  const cached = bundles.get(entry)
  if (cached !== undefined) return cached
  const { buildSync, stop } = createRequire(join(checkout, 'package.json'))('esbuild') as typeof Esbuild
  const { text } = buildSync({ ...browserOptions, entryPoints: [entry] }).outputFiles[0]!
  // Ctrl-C would kill an idle esbuild process, and the interrupted drill would then get no report.
  void stop()
  bundles.set(entry, text)
  return text
}
