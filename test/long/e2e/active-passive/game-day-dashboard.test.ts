// The dashboard of the reference stack, in Chromium.
import assert from 'node:assert/strict'
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { assertPassed } from '../../../rigs/assert-passed.ts'
import { assertReplays, assertRtoMatchesLog } from '../../../rigs/game-day-browser.ts'
import { cutPrimaryRegion, playGameDay } from '../../../rigs/play-dashboard.ts'
import {
  auditDashboard,
  button,
  enter,
  finishGameDay,
  measuredOutage,
  newPage,
  offer,
} from '../../../rigs/dashboard-page.ts'
import { dashboardUrl } from '../../../rigs/dashboard-url.ts'
import { cliEntryPoint, firedrill } from '../../../rigs/firedrill.ts'
import { acquireSharedWorld, releaseSharedWorld, sharedWorldName as world } from '../../../rigs/take-world.ts'
import { startWatch } from '../../../rigs/watch-process.ts'

before(async () => {
  await acquireSharedWorld()
  // This call would hang if the dashboard kept any of the command's pipes open.
  const { exitCode, stderr } = await firedrill('up', '--world', world)
  assert.equal(exitCode, 0, stderr)
})
after(releaseSharedWorld)

void test('a game day cuts off the primary region, heals it, fails back, passes and replays', async (context) => {
  const page = await newPage(context)
  const played = await playGameDay(page, world, ['--rate', '30/s'], async () => {
    await cutPrimaryRegion(page)
    await button(page, /^Heal/).click()
    await page.getByText('nothing is broken').waitFor()
    await button(page, /^Region a standby/)
      .locator('text')
      .click()
    await offer(page, /^Fail back/).click()
    await button(page, /^Region a primary/).waitFor()
    await finishGameDay(page)
  })
  context.diagnostic(await assertRtoMatchesLog(played))
  assertPassed(played.journal)
  const failback = played.journal.incidents.find(({ cause }) => cause === 'failback')!
  assert.equal(await measuredOutage(page, 'failback').count(), Math.min(1, failback.failed!))
  await auditDashboard(page)
  await page.close()
  await assertReplays(played, world, [])
})

void test("a runbook's step is approved in the browser", async (context) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-approval-'))
  const runbook = join(folder.path, 'approval.yaml')
  await writeFile(runbook, 'title: Ask\nload: { rate: 30/s }\nmethod: [{ manual: Is everybody here }, { hold: 3s }]')
  const page = await newPage(context)
  page.setDefaultTimeout(120_000)
  await page.goto(dashboardUrl(world))
  // A manual step needs a terminal, which `script` provides.
  const command = `${process.execPath} ${cliEntryPoint} run ${runbook} --world ${world}`
  using drill = startWatch(['script', '-qec', command, '/dev/null'], { cwd: folder.path })
  await enter(button(page, 'Confirm'))
  await drill.exitCode
  const timeline = await readFile(join(drill.folder, 'timeline.ndjson'), 'utf8')
  assert.match(timeline, /Is everybody here \(confirmed by .+ in the dashboard\)/, drill.output())
})
