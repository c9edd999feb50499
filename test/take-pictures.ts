// Regenerates docs/pictures from real drills in a temporary world. `npm run pictures` takes all sets, and
// `npm run pictures NAME` takes one. The `recording` set needs the program termtosvg.
import { execFile } from 'node:child_process'
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { readLiveDrill } from '#harness/drill/live-drill.ts'
import { checkout, stateFolder } from '#world/host/checkout.ts'
import { openChromium } from './rigs/chromium.ts'
import { dashboardUrl } from './rigs/dashboard-url.ts'
import { firedrill } from './rigs/firedrill.ts'

const world = 'pictures'
const folder = join(checkout, 'docs', 'pictures')
const slowMs = 300_000
const variants = [
  { name: '1280-light', width: 1280, colorScheme: 'light' },
  { name: '1280-dark', width: 1280, colorScheme: 'dark' },
] as const

/** Reuses one page for all variants, because several pages would take CPU time from the world. */
async function takeAll(page: Page, baseName: string, height: number): Promise<void> {
  for (const { name, width, colorScheme } of variants) {
    await page.setViewportSize({ width, height })
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: join(folder, `${baseName}-${name}.png`) })
  }
}

/** The dashboard of a new world. */
async function openDashboard(browser: Browser): Promise<Page> {
  const up = await firedrill('up', '--world', world)
  assert.equal(up.exitCode, 0, up.stderr)
  const page = await browser.newPage({ viewport: { width: 1280, height: 1250 } })
  await page.goto(dashboardUrl(world))
  await page.locator('[data-region="a"][data-role="primary"]').waitFor({ timeout: slowMs })
  return page
}

/** Waits until region a is down, another region is primary, and no client area still writes to a. */
async function untilMoved(page: Page): Promise<void> {
  await page.locator('[data-fault].active').waitFor({ timeout: slowMs })
  await page.locator('[data-region][data-role="primary"]:not([data-region="a"])').waitFor({ timeout: slowMs })
  await page.locator('[data-region="a"][data-role="down"]').waitFor({ timeout: slowMs })
  await page.locator('body', { hasNotText: /(writes|reads) → [a?]/ }).waitFor({ timeout: slowMs })
}

/** Shows the report of the drill once it has passed. */
async function openReport(page: Page): Promise<void> {
  await page.locator('[data-verdict]').waitFor({ timeout: slowMs })
  const drill = await readLiveDrill(world)
  assert.equal(drill?.verdict, 'pass')
  await page.goto(pathToFileURL(join(drill.folder, 'report.html')).href)
}

async function takeDashboardAndReport(browser: Browser): Promise<void> {
  const page = await openDashboard(browser)
  await page.keyboard.press('d')
  await page.locator('dialog[open] button[type=submit]').click()
  await untilMoved(page)
  await takeAll(page, 'dashboard', 1250)
  await openReport(page)
  await takeAll(page, 'report', 900)
}

async function takeReport(browser: Browser, name: string, verdict: string, command: readonly string[]): Promise<void> {
  const { stdout, stderr } = await firedrill(...command, '--world', world)
  const drill = await readLiveDrill(world)
  assert.ok(drill?.verdict === verdict, stdout + stderr)
  const page = await browser.newPage()
  await page.goto(pathToFileURL(join(drill.folder, 'report.html')).href)
  await takeAll(page, name, 900)
}

const mapOfShop = ['map', '--topology', 'examples/apps/shop/topology.yaml']
const failoverOfApp = ['run', 'database-failover', '--topology', 'examples/apps/node-postgres/topology.yaml']

/** Records a short drill as an animated SVG. */
async function recordDrill(): Promise<void> {
  const up = await firedrill('up', '--world', world)
  assert.equal(up.exitCode, 0, up.stderr)
  const command = `./firedrill run examples/lose-the-primary.yaml --world ${world} --no-dashboard`
  const cast = join(stateFolder, 'recording.cast')
  // termtosvg stops at the end of its standard input, which execFile keeps open.
  const termtosvg = (...argv: string[]): Promise<unknown> =>
    promisify(execFile)('termtosvg', argv, {
      cwd: checkout,
      env: { ...process.env, PS4: '$ ', TERM: 'xterm-256color' },
      maxBuffer: Number.POSITIVE_INFINITY,
    })
  await termtosvg('record', cast, '-g', '110x28', '-c', `sh -xc '${command}'`)
  // Each asciicast event starts with its time in seconds. Play at triple speed, and show paths relative to the clone.
  const events = readFileSync(cast, 'utf8')
    .replaceAll(/^\[([\d.]+),/gm, (_, seconds: string) => `[${Number(seconds) / 3},`)
    .replaceAll(`${checkout}/`, '')
  assert.match(events, /PASS/)
  writeFileSync(cast, events)
  await termtosvg('render', cast, join(folder, 'recording.svg'), '-t', 'window_frame', '-m', '250', '-D', '8000')
}

const takers: Record<string, (browser: Browser) => Promise<void>> = {
  recording: recordDrill,
  map: (browser) => takeReport(browser, 'map', 'pass', mapOfShop),
  report: (browser) => takeReport(browser, 'report', 'fail', failoverOfApp),
  default: takeDashboardAndReport,
}

const [only] = process.argv.slice(2)
assert.ok(
  only === undefined || only in takers,
  `unknown picture set ${only}; use one of ${Object.keys(takers).join(', ')}`,
)
const browser = await openChromium()
if ('missing' in browser) throw new Error(browser.missing)
mkdirSync(folder, { recursive: true })
try {
  for (const [name, take] of Object.entries(takers)) {
    if (only !== undefined && only !== name) continue
    try {
      await take(browser)
    } finally {
      await firedrill('down', '--world', world)
    }
  }
} finally {
  await browser.close()
}
