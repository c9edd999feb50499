// The dashboard of a world with three primaries.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { openChromium } from '#test/rigs/chromium.ts'
import { dashboardUrl } from '#test/rigs/dashboard-url.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { releaseSharedWorld, sharedWorldName as world } from '#test/rigs/take-world.ts'

before(async () => {
  const { exitCode, stderr } = await firedrill('up', '--set', 'topology.pattern=active-active', '--world', world)
  assert.equal(exitCode, 0, stderr)
})
after(releaseSharedWorld)

void test('the dashboard shows three primaries, each area with its own, and the events of all data sets', async (context) => {
  const browser = await openChromium()
  if ('missing' in browser) return context.skip(browser.missing)
  context.after(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(120_000)
  await page.goto(dashboardUrl(world))
  for (const [area, region, dataSet] of [
    ['na', 'a', 'orders'],
    ['eu', 'b', 'orders2'],
    ['ap', 'c', 'orders3'],
  ]) {
    await page
      .locator(`[data-region="${region}"][data-role="primary"]`)
      .getByText(`of ${dataSet}`, { exact: true })
      .waitFor()
    await page.locator(`svg[aria-label*="${area} traffic to ${region};"]`).waitFor()
    await page
      .locator('.timeline .kind', { hasText: `${dataSet}: ` })
      .first()
      .waitFor()
  }
})
