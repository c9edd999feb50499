// A game day on the tutorial's fixed app, in Chromium: a slow database by mouse, and a failover by keyboard.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import type { Page } from 'playwright-core'
import { assertPassed } from '../../rigs/assert-passed.ts'
import { assertReplays, assertRtoMatchesLog } from '../../rigs/game-day-browser.ts'
import { playGameDay } from '../../rigs/play-dashboard.ts'
import {
  auditDashboard,
  button,
  enter,
  finishGameDay,
  headline,
  measuredOutage,
  newPage,
  offer,
} from '../../rigs/dashboard-page.ts'
import { dashboardUrl } from '../../rigs/dashboard-url.ts'
import { firedrill } from '../../rigs/firedrill.ts'
import { testWorldName } from '../../rigs/world-name.ts'

const world = testWorldName('dashboard')
const stack = ['--topology', 'examples/apps/node-postgres/topology.yaml']
stack.push('--set', 'topology.environment.POOL=fixed/pool.cjs')

before(async () => {
  const { exitCode, stderr } = await firedrill('up', ...stack, '--world', world)
  assert.equal(exitCode, 0, stderr)
  assert.doesNotMatch(stderr, /token=/)
})
after(() => firedrill('down', '--world', world))

async function slowDatabaseByMouse(page: Page): Promise<void> {
  await button(page, /^app\S* → db/).click()
  await offer(page, /^Slow by 300 ms/).dblclick()
  // The latency stays within the hypothesis, so neither the headline nor the report shows an outage.
  await page.getByText(/requests\/s, median (\d{3} ms|[\d.]+ s)$/).waitFor()
  const colleague = await page.context().newPage()
  await colleague.goto(dashboardUrl(world))
  await button(colleague, /^Heal/).click()
  await page.getByText(/requests\/s, median [\d.]{1,2} ms$/).waitFor()
  await colleague.close()
}

async function failOverByKeyboard(page: Page): Promise<void> {
  await enter(button(page, /^db/))
  await enter(offer(page, /^Case: reset/))
  await headline(page, /^Down for/).waitFor()
  await enter(page.getByLabel('Write a note'), 'Nobody was paged')
  await measuredOutage(page, 'failover').waitFor()
  await button(page, /^Heal/).waitFor({ state: 'detached' })
  await headline(page, /^Serving/).waitFor()
}

async function assertOpensReport(page: Page): Promise<void> {
  const [report] = await Promise.all([page.context().waitForEvent('page'), button(page, 'Open the report').click()])
  await report.getByText('Nobody was paged').first().waitFor({ state: 'attached' })
  assert.equal(await report.evaluate('origin'), 'null', 'the report must be in a sandbox')
  assert.equal((await fetch(report.url(), { redirect: 'manual' })).status, 302, 'its URL must be valid only once')
}

void test('a game day in the browser passes, agrees with the operation log, and replays', async (context) => {
  const page = await newPage(context)
  const played = await playGameDay(page, world, [...stack, '--rate', '15/s'], async () => {
    assert.doesNotMatch(page.url(), /token/)
    await slowDatabaseByMouse(page)
    await failOverByKeyboard(page)
    await finishGameDay(page)
  })
  const { faults, rto } = played.journal
  assertPassed(played.journal)
  assert.deepEqual(
    faults.map(({ kind }) => kind),
    ['link-degrade', 'database-failover'],
  )
  context.diagnostic(await assertRtoMatchesLog(played))
  const shown = await measuredOutage(page, 'failover').innerText()
  assert.ok(Math.abs(1000 * Number.parseFloat(shown) - rto.restoredMs!) <= 100, `${shown}, but ${rto.restoredMs} ms`)
  assert.match(await page.locator('#results').innerText(), /failed over/)
  await auditDashboard(page)
  await assertOpensReport(page)
  await page.context().close()
  await assertReplays(played, world, stack)
})

void test('a request without the token, or from another origin, is forbidden', async () => {
  const { origin, hash } = new URL(dashboardUrl(world))
  const authorization = hash.replace('#token=', 'Bearer ')
  for (const path of ['//', '/api/live', '/api/offers?subject=db', '/report.html'])
    assert.equal((await fetch(origin + path)).status, 403, path)
  async function sendStep(credentials: Record<string, string>): Promise<number> {
    const headers = { ...credentials, 'content-type': 'application/json' }
    const body = JSON.stringify({ id: '1', step: 'finish' })
    return (await fetch(`${origin}/api/steps`, { method: 'POST', headers, body })).status
  }
  assert.equal(await sendStep({ authorization }), 403)
  assert.equal(await sendStep({ authorization, origin: 'http://evil.example' }), 403)
  assert.equal(await sendStep({ origin }), 403)
  assert.equal(await sendStep({ authorization, origin }), 409)
})
