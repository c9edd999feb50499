// Tests the dashboard in Chromium against a real world: access control, keyboard use, faults, failback and a full drill.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { join } from 'node:path'
import { after, before, test, type TestContext } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { allDataSetRows } from '#harness/report/data-set-rows.ts'
import { dashboardAddress, type DashboardAddress, urlOf } from '#tools/dashboard/address.ts'
import { readLiveDrill } from '#harness/drill/live-drill.ts'
import { readJournal } from '#harness/report/past-drill.ts'
import { dashboardFile } from '#world/host/checkout.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { openChromium } from '#test/rigs/chromium.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { acquireSharedWorld, releaseSharedWorld, sharedWorldName as world } from '#test/rigs/take-world.ts'

const slowMs = 120_000

let browser: Browser | null = null
let missing: string | null = null
let address: DashboardAddress = { pid: 0, port: 0, token: '' }
let page: Page

const origin = (): string => `http://127.0.0.1:${address.port}`

before(async () => {
  const opened = await openChromium()
  if ('missing' in opened) {
    missing = opened.missing
    return
  }
  browser = opened
  await acquireSharedWorld()
  // This call would hang if the dashboard kept any of the command's pipes open.
  const { exitCode, stderr } = await firedrill('up', '--world', world)
  assert.equal(exitCode, 0, stderr)
  assert.match(stderr, /dashboard: to get its URL, run \.\/firedrill status --dashboard --world test-/)
  assert.doesNotMatch(stderr, /token=/)
  address = dashboardAddress.parse(JSON.parse(readFileSync(dashboardFile(world), 'utf8')))
  page = await (await opened.newContext({ viewport: { width: 1280, height: 900 } })).newPage()
})

after(async () => {
  await browser?.close()
  const drill = await readLiveDrill(world)
  // A failed test leaves its drill running, which would lock the world and slow down other tests.
  if (drill !== null && drill.state !== 'ended' && isAlive(drill.pid)) process.kill(drill.pid, 'SIGKILL')
  await releaseSharedWorld()
})

function skipped(context: TestContext): boolean {
  if (missing !== null) context.skip(missing)
  return missing !== null
}

void test('a missing token, a foreign origin and a foreign host get 403', async (context) => {
  if (skipped(context)) return
  const authorization = `Bearer ${address.token}`
  for (const path of ['//', '/api/live', '/api/catalogue', '/metrics', '/report.html', '/report.html?ticket=x'])
    assert.equal((await fetch(origin() + path)).status, 403, path)
  const heal = async (headers: Record<string, string>): Promise<number> =>
    (await fetch(`${origin()}/api/faults/none`, { method: 'DELETE', headers })).status
  assert.equal(await heal({ authorization }), 403)
  assert.equal(await heal({ authorization, origin: 'http://evil.example' }), 403)
  assert.equal(await heal({ origin: origin() }), 403)
  assert.equal(await heal({ authorization, origin: origin() }), 409)
})

void test('the printed URL opens the page, which removes the token from the URL and shows the primary', async (context) => {
  if (skipped(context)) return
  await page.goto(urlOf(address))
  assert.equal(page.url(), `${origin()}/`)
  await page.locator('[data-region="a"][data-role="primary"]').waitFor({ timeout: slowMs })
  assert.equal(await page.evaluate<string>('document.cookie'), '')
})

void test('axe finds no serious violations in light or dark mode, and nothing overflows at 1280 or 390 px', async (context) => {
  if (skipped(context)) return
  const axe = readFileSync(fileURLToPath(import.meta.resolve('axe-core/axe.min.js')), 'utf8')
  for (const [width, colorScheme] of [
    [1280, 'light'],
    [390, 'dark'],
    [390, 'light'],
    [1280, 'dark'],
  ] as const) {
    await page.setViewportSize({ width, height: 900 })
    await page.emulateMedia({ colorScheme })
    await page.evaluate(axe)
    const found = await page.evaluate<{ readonly impact: string; readonly id: string }[]>(
      'axe.run().then((result) => result.violations.map(({ impact, id }) => ({ impact, id })))',
    )
    assert.deepEqual(
      found.filter(({ impact }) => impact === 'serious' || impact === 'critical'),
      [],
      `${width} px, ${colorScheme}`,
    )
    assert.ok((await page.evaluate<number>('document.documentElement.scrollWidth')) <= width, `${width} px`)
  }
  await page.setViewportSize({ width: 1280, height: 900 })
})

void test('busy links are animated without CSS animations, which would take CPU from drills', async (context) => {
  if (skipped(context)) return
  await page.locator('.flow').first().waitFor({ state: 'attached', timeout: slowMs })
  const offset = (): Promise<string> =>
    page.evaluate<string>(`getComputedStyle(document.querySelector('.flow')).strokeDashoffset`)
  const before = await offset()
  await eventually('the dots to move', async () => (await offset()) !== before)
  assert.equal(await page.evaluate<number>('document.getAnimations().length'), 0)
})

void test('keyboard only: a fault is validated, injected, shown as a failover on the map, and healed', async (context) => {
  if (skipped(context)) return
  await page.keyboard.press('i')
  const dialog = page.locator('dialog[open]')
  await dialog.waitFor()
  // The first field is the kind (power-loss) and the second is the target.
  await page.keyboard.press('Tab')
  await page.keyboard.press('ControlOrMeta+a')
  await page.keyboard.type('region d')
  await page.keyboard.press('Enter')
  await dialog.locator('.problem').waitFor()
  assert.match((await dialog.locator('.problem').textContent()) ?? '', /expected .*"region X".*found "region d"/)
  // The invalid field has the focus.
  await page.keyboard.press('ControlOrMeta+a')
  await page.keyboard.type('region a')
  await page.keyboard.press('Tab')
  await page.keyboard.press('ControlOrMeta+a')
  await page.keyboard.type('10m')
  await page.keyboard.press('Enter')
  await page.locator('[data-fault].active').waitFor({ timeout: slowMs })
  await page.locator('[data-region="a"][data-role="down"]').waitFor({ timeout: slowMs })
  await page.locator('[data-link="a>b"][data-condition="down"]').waitFor({ state: 'attached', timeout: slowMs })
  await page.locator('[data-region][data-role="primary"]:not([data-region="a"])').waitFor({ timeout: slowMs })
  // The modal dialog stays open until the region's containers are killed, which is after the failover.
  await dialog.waitFor({ state: 'detached', timeout: slowMs })
  const heal = page.locator('[data-fault].active button')
  await heal.focus()
  await page.keyboard.press('Enter')
  await page.locator('[data-fault].active').waitFor({ state: 'detached', timeout: slowMs })
  await page.locator('[data-region="a"][data-role="standby"]').waitFor({ timeout: slowMs })
})

void test('a failback requires a typed confirmation, and a refusal includes its reason', async (context) => {
  if (skipped(context)) return
  await page.keyboard.press('b')
  const dialog = page.locator('dialog[open]')
  await dialog.waitFor()
  await page.keyboard.type('yes')
  await page.keyboard.press('Enter')
  assert.match((await dialog.locator('.problem').textContent()) ?? '', /expected .*"region a".*found "yes"/)
  await page.keyboard.press('Escape')
  await dialog.waitFor({ state: 'detached' })
  const headers = { authorization: `Bearer ${address.token}`, origin: origin(), 'content-type': 'application/json' }
  const body = JSON.stringify({ kind: 'failback', confirm: world })
  // Refused until region a is caught up.
  await eventually(
    'a successful failback',
    async () => {
      const reply = await fetch(`${origin()}/api/moves`, { method: 'POST', headers, body })
      const text = await reply.text()
      assert.ok(reply.status === 200 || /"reason":".+"/.test(text), text)
      return reply.status === 200
    },
    slowMs,
  )
  await page.locator('[data-region="a"][data-role="primary"]').waitFor({ timeout: slowMs })
})

void test('keyboard only: a drill is started and approved, and its failover, verdict and report are shown', async (context) => {
  if (skipped(context)) return
  await page.keyboard.press('d')
  const dialog = page.locator('dialog[open]')
  await dialog.waitFor()
  // Select the runbook by prefix, keep the defaults of `target` and `refuge`, and type overrides into the last field.
  await page.keyboard.type('quarterly')
  for (const _ of ['target', 'refuge', 'set']) await page.keyboard.press('Tab')
  // Relax the objectives, because orders fail if a failback outlasts the client timeout.
  await page.keyboard.type('objectives={ rpo: 0s }\nload.rate=20/s\nsteady-state-hypothesis.p99=<= 2s')
  for (const hold of [0, 15]) await page.keyboard.type(`\nmethod[${hold}].hold=5s`)
  // Skip the minor faults, which other tests cover. Use a partition, because restarting a region can take a minute.
  for (const step of [3, 6, 8, 9, 10]) await page.keyboard.type(`\nmethod[${step}]={ hold: 1s }`)
  await page.keyboard.type('\nmethod[13]={ fault: { id: outage, kind: partition, target: region a } }')
  await page.keyboard.type('\nmethod[21]={ wait-for: { event: steady, within: 60s } }')
  await page.keyboard.press('Tab')
  await page.keyboard.press('Enter')
  await dialog.waitFor({ state: 'detached' })

  // Until it begins, the page shows the last drill of this world with its verdict.
  const verdict = page.locator('.drill', { hasText: 'quarterly-game-day' }).locator('[data-verdict]')
  const approve = async (question: RegExp): Promise<void> => {
    const questionLocator = page.locator('#question').filter({ hasText: question })
    await questionLocator.or(verdict).waitFor({ timeout: slowMs })
    if (!(await questionLocator.isVisible())) {
      const ended = await readLiveDrill(world)
      assertPassed(await readJournal(ended?.folder ?? assert.fail('a verdict without a drill')))
      assert.fail(`the drill ended before it asked ${question}`)
    }
    await page.keyboard.press('a')
    await page.keyboard.press('Enter')
    await page.locator('#question').filter({ hasText: question }).waitFor({ state: 'detached', timeout: slowMs })
  }
  await approve(/everybody here/)
  await approve(/about to lose/)
  await page.locator('[data-link="a>b"][data-condition="down"]').waitFor({ state: 'attached', timeout: slowMs })
  await page.locator('[data-region][data-role="primary"]:not([data-region="a"])').waitFor({ timeout: slowMs })
  await approve(/has power again/)
  await approve(/All replicas stream/)
  await page.locator('[data-region="a"][data-role="primary"]').waitFor({ timeout: slowMs })
  await verdict.waitFor({ timeout: slowMs })

  const drill = await readLiveDrill(world)
  assert.ok(drill !== null && drill.runbook === 'quarterly-game-day')
  // Do not require a pass: the browser adds load, and this test is only about the dashboard.
  const journal = await readJournal(drill.folder)
  assert.equal(journal.interruption, null)
  assert.equal(await verdict.getAttribute('data-verdict'), journal.verdict)
  assert.deepEqual(
    await page.locator('[data-result="orders"] dd').allTextContents(),
    allDataSetRows(journal).flatMap(({ firstWrite, restored, lost }) => [firstWrite.text, restored.text, lost.text]),
  )
  const opened = page.context().waitForEvent('page')
  await page.getByRole('button', { name: 'Open the report' }).click()
  const report = await opened
  await report.waitForLoadState()
  assert.match(report.url(), /\/report\.html\?ticket=/)
  // The URL is valid only once.
  assert.equal((await fetch(report.url())).status, 403)
  await report.close()
  const reply = await page.request.get(`${origin()}/report.html`, {
    headers: { authorization: `Bearer ${address.token}` },
  })
  assert.equal(await reply.text(), readFileSync(join(drill.folder, 'report.html'), 'utf8'))
  assert.match(reply.headers()['content-security-policy'] ?? '', /sandbox/)
})
