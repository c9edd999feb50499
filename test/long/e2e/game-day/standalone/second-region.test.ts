// A game day on the tutorial's fixed app with a generated second region, in Chromium.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Page } from 'playwright-core'
import { parse } from 'yaml'
import { assertPassed } from '../../../../rigs/assert-passed.ts'
import { assertReplays } from '../../../../rigs/game-day-browser.ts'
import { playGameDay } from '../../../../rigs/play-dashboard.ts'
import { button, finishGameDay, headline, measuredOutage, newPage, offer } from '../../../../rigs/dashboard-page.ts'
import { firedrill } from '../../../../rigs/firedrill.ts'
import { testWorldName } from '../../../../rigs/world-name.ts'

const world = testWorldName('two-regions')
const stack = ['--topology', 'examples/apps/node-postgres/topology.yaml']
stack.push('--set', 'topology.environment.POOL=fixed/pool.cjs')

before(async () => {
  const active = ['--set', 'topology.second-region.active=true']
  const { exitCode, stderr } = await firedrill('up', ...stack, ...active, '--world', world)
  assert.equal(exitCode, 0, stderr)
})
after(() => firedrill('down', '--world', world))

async function choose(page: Page, region: RegExp, step: RegExp): Promise<void> {
  await button(page, region).locator('text').click()
  await offer(page, step).click()
}

void test('a team loses region a, fails over, heals and fails back in the browser', async (context) => {
  const page = await newPage(context)
  const played = await playGameDay(page, world, [...stack, '--second-region', '--rate', '15/s'], async () => {
    await headline(page, /^Serving/).waitFor()
    await choose(page, /^Region a primary/, /^Cut the power/)
    await headline(page, /^Down for/).waitFor()
    await choose(page, /^Region b standby/, /^Fail over to here/)
    await button(page, /^Region b primary/).waitFor()
    await measuredOutage(page, 'power-loss').waitFor()
    await button(page, /^Heal/).click()
    await button(page, /^Heal/).waitFor({ state: 'detached' })
    await choose(page, /^Region a down · fenced/, /^Fail back/)
    await button(page, /^Region a primary/).waitFor()
    await button(page, /^Region b standby/).waitFor()
    await headline(page, /^Serving/).waitFor()
    await finishGameDay(page)
  })
  assertPassed(played.journal)
  assert.deepEqual(
    played.journal.regions!.moves.map(({ command, steps }) => `${command} ${steps[0]!.kind}`),
    ['failover waited', 'failback preparation'],
  )
  const { topology } = parse(await readFile(join(played.folder, 'game-day.yaml'), 'utf8'))
  assert.deepEqual(topology, { 'second-region': { active: true } })
  await page.context().close()
  await assertReplays(played, world, stack)
})
