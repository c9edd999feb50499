// Zooms and filters the timeline of report.html in Chromium.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import type { Page } from 'playwright-core'
import { renderHtml } from '#test/fixtures/html.ts'
import { hostileText, inputWith, logAt, requestAt } from '#test/fixtures/logged-report.ts'
import { openChromium } from '#test/rigs/chromium.ts'

const logs = [
  logAt(-3, 'db', '{"msg":"ready","port":5432}'),
  logAt(0.5, 'proxy', hostileText),
  logAt(1.5, 'db', 'Promoted'),
]
const operations = [0.3, 0.6, 1.6].map((atS) => requestAt(atS, { reason: 'timeout' }))
const html = renderHtml(await inputWith({ logs, operations }))
const browser = await openChromium()
if ('missing' in browser) throw new Error(browser.missing)
after(() => browser.close())

const open = async (javaScriptEnabled = true): Promise<Page> => {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 }, javaScriptEnabled })
  page.on('pageerror', assert.ifError)
  await page.setContent(html)
  return page
}
const linesOf = (page: Page): Promise<string[]> => page.locator('.logs samp').allTextContents()
const errorsOf = (page: Page): Promise<string[]> => page.locator('.errors .number').allTextContents()

void test('dragging zooms the chart and the lanes, and filters the logs and errors', async () => {
  await using page = await open()
  assert.deepEqual([await linesOf(page), await errorsOf(page)], [[hostileText, 'Promoted'], ['3 ×']])
  const picture = () => page.locator('.chart path.failed').getAttribute('d')
  const before = await picture()
  // The track shows -1 s to 3 s. Drag backwards, from 2 s to 1 s.
  const { x, y, width } = (await page.locator('.track').first().boundingBox())!
  await page.mouse.move(x + 0.75 * width, y + 5)
  await page.mouse.down()
  await page.mouse.move(x + 0.5 * width, y + 5)
  await page.mouse.up()
  assert.deepEqual([await linesOf(page), await errorsOf(page)], [['Promoted'], ['1 ×']])
  assert.equal((await page.locator('.bar.fault').boundingBox())!.x, x)
  assert.notEqual(await picture(), before)
  await page.getByRole('button', { name: 'Outage' }).click()
  assert.deepEqual(await errorsOf(page), ['3 ×'])
})

void test('the keyboard selects a range, a service and a text', async () => {
  await using page = await open()
  await page.getByLabel('To (s)').fill('1')
  await page.keyboard.press('Enter')
  assert.deepEqual([await linesOf(page), await errorsOf(page)], [[hostileText], ['2 ×']])
  await page.getByRole('button', { name: 'Whole drill' }).press('Enter')
  await page.getByRole('combobox').selectOption('db')
  assert.deepEqual(await linesOf(page), ['ready port 5432', 'Promoted'])
  await page.getByLabel('Search').fill('pROM')
  assert.deepEqual(await linesOf(page), ['Promoted'])
})

void test('the lanes are visible without scripts and in print', async () => {
  await using page = await open(false)
  for (const media of ['screen', 'print'] as const) {
    await page.emulateMedia({ media })
    assert.ok((await page.locator('.bar.writes.failed').boundingBox())!.width > 300, media)
  }
})
