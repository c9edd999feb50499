// Operates the dashboard as a person would.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { Locator, Page } from 'playwright-core'
import { auditPage } from './audit-page.ts'
import { openChromium } from './chromium.ts'

export const desktop = { width: 1280, height: 900 }
const phone = { width: 390, height: 844 }
const maxTabStops = 100

export const button = (within: Page | Locator, name: string | RegExp): Locator => within.getByRole('button', { name })
export const headline = (page: Page, name: RegExp): Locator => page.getByRole('heading', { level: 1, name })
export const offer = (page: Page, name: RegExp): Locator => button(page.getByRole('dialog'), name)

/** The duration of an outage, once it is no longer an estimate. */
export function measuredOutage(page: Page, cause: string): Locator {
  return page.locator('#outages article', { hasText: cause }).locator('strong', { hasNotText: 'about' })
}

/** Reaches an element with the Tab key alone, types the text, and presses Enter. */
export async function enter(target: Locator, text = ''): Promise<void> {
  const page = target.page()
  await target.waitFor()
  const focused = target.and(page.locator(':focus'))
  for (let stop = 0; (await focused.count()) === 0; stop++) {
    assert.ok(stop < maxTabStops, `the Tab key does not reach ${target.toString()}`)
    await page.keyboard.press('Tab')
  }
  await page.keyboard.type(text)
  await page.keyboard.press('Enter')
}

/** Checks accessibility and overflow on a dark phone and on a light desktop, where the page must not scroll. */
export async function auditDashboard(page: Page): Promise<void> {
  for (const [size, colorScheme] of [
    [phone, 'dark'],
    [desktop, 'light'],
  ] as const) {
    await page.setViewportSize(size)
    await page.emulateMedia({ colorScheme })
    assert.deepEqual(await auditPage(page), [], `${size.width} px, ${colorScheme}`)
  }
  assert.equal(await page.evaluate('document.documentElement.scrollHeight'), desktop.height)
}

/** Its browser closes at the end of the test. */
export async function newPage(context: TestContext): Promise<Page> {
  const browser = await openChromium()
  if ('missing' in browser) assert.fail(browser.missing)
  context.after(() => browser.close())
  return (await browser.newContext({ viewport: desktop })).newPage()
}

export async function finishGameDay(page: Page): Promise<void> {
  await enter(button(page, /^Finish/))
  await enter(button(page, 'Yes, finish'))
}
