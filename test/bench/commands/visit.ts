// The program that `firedrill record` runs in place of a person. Its argument is the name of an app.
import assert from 'node:assert/strict'
import type { Page } from 'playwright-core'
import { openChromium } from '#test/rigs/chromium.ts'
import { saveGiteaIssue, saveMinifluxCategory } from '#test/rigs/visits.ts'

const { FIREDRILL_URL: baseURL = '', FIREDRILL_MARKER: marker = '', FIREDRILL_UPDATE: editMarker = '' } = process.env
const actionTimeoutMs = 120_000

async function browse(visit: (page: Page, marker: string, editMarker: string) => Promise<void>): Promise<void> {
  const browser = await openChromium()
  if ('missing' in browser) assert.fail(browser.missing)
  await using _browser = browser
  // Nothing listens at the proxy's address, so the app's pages reach no other host.
  const proxy = { server: 'http://127.0.0.1:1', bypass: '127.0.0.1' }
  await using session = await browser.newContext({ baseURL, proxy })
  session.setDefaultTimeout(actionTimeoutMs)
  await visit(await session.newPage(), marker, editMarker)
}

async function saveNote(): Promise<void> {
  const response = await fetch(`${baseURL}/notes/${marker}`, { method: 'PUT' })
  assert.ok(response.ok, await response.text())
}

const [app] = process.argv.slice(2)
if (app === 'gitea') await browse(saveGiteaIssue)
else if (app === 'miniflux') await browse(saveMinifluxCategory)
else await saveNote()
process.stdout.write('the visit has ended\n', () => process.exit())
