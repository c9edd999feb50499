// Regenerates docs/pictures from real drills in a temporary world. `npm run pictures` takes all sets, and
// `npm run pictures NAME` takes one. The `recording` set needs the program termtosvg. The README's picture is taken
// only on request, from a saved drill of an app: `npm run pictures region-loss DRILL_FOLDER`.
import { execFile } from 'node:child_process'
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { readLiveDrill } from '#run/live/live-drill.ts'
import { runProcess } from '#util/child-process.ts'
import { checkout, stateFolder } from '#world/host/checkout.ts'
import { cutPrimaryRegion, playGameDay } from '../rigs/play-dashboard.ts'
import { openChromium } from '../rigs/chromium.ts'
import { button, finishGameDay } from '../rigs/dashboard-page.ts'
import { cliEntryPoint, firedrill } from '../rigs/firedrill.ts'

const world = 'pictures'
const folder = join(checkout, 'docs', 'pictures')
const variants = [
  { name: '1280-light', width: 1280, colorScheme: 'light' },
  { name: '1280-dark', width: 1280, colorScheme: 'dark' },
] as const

/** Reuses one page for all variants, because several pages would take CPU time from the world. */
async function takeAll(page: Page, baseName: string, height: number): Promise<void> {
  for (const { name, width, colorScheme } of variants) {
    await page.setViewportSize({ width, height })
    await page.emulateMedia({ colorScheme })
    await page.mouse.move(0, 0)
    await page.screenshot({ path: join(folder, `${baseName}-${name}.png`) })
  }
}

async function takeDashboard(browser: Browser): Promise<void> {
  const up = await firedrill('up', '--world', world)
  assert.equal(up.exitCode, 0, up.stderr)
  const page = await browser.newPage()
  await playGameDay(page, world, ['--rate', '30/s'], async () => {
    // Lets the plots show some healthy traffic first.
    await page.getByText(/^Ends in 59 min 4\d s/).waitFor()
    await cutPrimaryRegion(page)
    await page.getByLabel('Write a note').fill('The failover needed no operator')
    await button(page, 'Add').click()
    await page.getByText('needed no operator').first().waitFor()
    await takeAll(page, 'dashboard', 900)
    await finishGameDay(page)
  })
}

async function takeSavedReport(browser: Browser, drillFolder: string, name: string, height: number): Promise<void> {
  const page = await browser.newPage()
  await page.goto(pathToFileURL(join(drillFolder, 'report.html')).href)
  await takeAll(page, name, height)
}

async function takeReport(browser: Browser, name: string, verdict: string, command: readonly string[]): Promise<void> {
  // A whole map takes longer than the limit that the tests have for one command.
  const argv = [process.execPath, cliEntryPoint, ...command, '--world', world] as const
  const { stdout, stderr } = await runProcess(argv, { cwd: checkout })
  const drill = await readLiveDrill(world)
  assert.ok(drill?.verdict === verdict, stdout + stderr)
  await takeSavedReport(browser, drill.folder, name, name === 'map' ? 1450 : 1020)
}

const mapOfShop = ['map', '--topology', 'examples/apps/shop/topology.yaml']
const failoverOfApp = ['run', 'database-failover', '--topology', 'examples/apps/node-postgres/topology.yaml']

/** Records a short drill as an animated SVG. */
async function recordDrill(): Promise<void> {
  const up = await firedrill('up', '--world', world)
  assert.equal(up.exitCode, 0, up.stderr)
  const command = `./firedrill run region-loss --world ${world} --no-dashboard`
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
  map: (browser) => takeReport(browser, 'map', 'fail', mapOfShop),
  report: (browser) => takeReport(browser, 'report', 'fail', failoverOfApp),
  dashboard: takeDashboard,
}

const [only, savedDrill] = process.argv.slice(2)
if (savedDrill !== undefined)
  takers['region-loss'] = (browser) => takeSavedReport(browser, savedDrill, 'region-loss', 988)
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
