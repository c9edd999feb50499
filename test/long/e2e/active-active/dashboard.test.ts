// The dashboard of a world with three primaries.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { button, newPage } from '#test/rigs/dashboard-page.ts'
import { dashboardUrl } from '#test/rigs/dashboard-url.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { releaseSharedWorld, sharedWorldName as world } from '#test/rigs/take-world.ts'

before(async () => {
  const { exitCode, stderr } = await firedrill('up', '--set', 'topology.pattern=active-active', '--world', world)
  assert.equal(exitCode, 0, stderr)
})
after(releaseSharedWorld)

void test('the dashboard shows three primaries, each with its data set', async (context) => {
  const page = await newPage(context)
  page.setDefaultTimeout(120_000)
  await page.goto(dashboardUrl(world))
  for (const [region, dataSet] of Object.entries({ a: 'orders', b: 'orders2', c: 'orders3' }))
    await button(page, new RegExp(`^Region ${region} primary.*of ${dataSet}\\b`)).waitFor()
})
