// The dashboard's page in Chromium, with prepared states. test/e2e/compose/game-day-dashboard.test.ts uses a real game day.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import fastify from 'fastify'
import type { Browser, Page } from 'playwright-core'
import { regionLost } from '#test/fixtures/dashboard-states.ts'
import { openChromium } from '#test/rigs/chromium.ts'
import { auditDashboard, button, desktop, enter, finishGameDay, headline, offer } from '#test/rigs/dashboard-page.ts'
import { startFakeDashboard } from '#test/rigs/fake-dashboard.ts'
import { StateBroadcaster } from '#dashboard/live.ts'
import { renderPage } from '#dashboard/page.ts'

const live = new StateBroadcaster()
const server = fastify({ forceCloseConnections: true })
let browser: Browser
let page: Page

before(async () => {
  server.get('/', (_, reply) => reply.type('text/html').send(renderPage()))
  server.get('/api/live', (_, reply) => live.add(reply.hijack().raw, () => {}))
  server.get('/api/offers', () => ({ offers: [{ label: 'Fail back', summary: '', step: { action: 'failback' } }] }))
  server.post('/api/*', (_, reply) => reply.code(409).send({ reason: 'not now' }))
  const opened = await openChromium()
  browser = 'missing' in opened ? assert.fail(opened.missing) : opened
  page = await browser.newPage({ viewport: desktop })
  live.publish(regionLost)
  await page.goto(await server.listen({ host: '127.0.0.1', port: 0 }))
})
after(() => Promise.all([browser.close(), server.close()]))

async function assertPosts(act: () => Promise<void>, body: object): Promise<void> {
  const [request] = await Promise.all([page.waitForRequest((request) => request.method() === 'POST'), act()])
  assert.partialDeepStrictEqual(request.postDataJSON(), body)
}

void test('an outage in three regions is accessible, and fits on the screen', async () => {
  await headline(page, /^Down for \d+ /).waitFor()
  await auditDashboard(page)
})

void test('the plot makes room for the label of the first fault', async () => {
  const plot = page.locator('#plots .u-over').first()
  const withLabels = await plot.evaluate((element) => element.style.top)
  live.publish({ ...regionLost, faults: [], drill: { ...regionLost.drill!, steps: [] } })
  await plot.and(page.locator(`:not([style*="top: ${withLabels}"])`)).waitFor()
  live.publish(regionLost)
  await plot.and(page.locator(`[style*="top: ${withLabels}"]`)).waitFor()
})

void test('a double click opens a menu, which returns the focus, and a refusal is shown', async () => {
  await page.getByText('Region c').first().dblclick()
  await offer(page, /^Fail back/).waitFor()
  await auditDashboard(page)
  await assertPosts(() => enter(offer(page, /^Fail back/)), { step: { action: 'failback' } })
  await page.getByRole('alert').getByText('not now').waitFor()
  assert.equal(await page.locator(':focus').getAttribute('aria-label'), 'Region c standby')
})

void test('an open menu, the picture and the status line change together', async () => {
  await enter(button(page, /^Region c/))
  await offer(page, /^Fail back/).waitFor()
  const cutOff = { failure: 'cut off', isDrained: true } as const
  const regions = regionLost.regions.map((region) => (region.name === 'c' ? { ...region, ...cutOff } : region))
  live.publish({ ...regionLost, regions })
  await page.getByText('No faults or commands are available here').waitFor()
  await button(page, 'Close').click()
  await button(page, 'Region c cut off · drained').waitFor()
  await page.getByText('all requests fail · region c is cut off · region c is drained').waitFor()
  live.publish(regionLost)
})

void test('the menu of a service that no request used says that a fault would test nothing', async () => {
  const drill = regionLost.drill!
  const mail = { id: 'mail.b', label: 'mail', region: 'b', isClient: false, state: 'running', role: null }
  const interactive = { ...drill.interactive!, unused: [mail.id] }
  live.publish({ ...regionLost, services: [...regionLost.services, mail], drill: { ...drill, interactive } })
  await button(page, /^mail/).click()
  await page.getByRole('note').getByText('would test nothing').waitFor()
  await auditDashboard(page)
  await button(page, 'Close').click()
  live.publish(regionLost)
})

void test('the newest step is in view on a small desktop with two faults, and shows its note as text', async () => {
  const drill = regionLost.drill!
  const step = drill.steps[0]!
  const note = 'Waiting for <b>${HOME}</b>'
  const queued = { ...step, kind: 'action', title: 'Fail back', state: 'waiting', note, startedMs: null } as const
  const steps = [...Array.from({ length: 20 }, () => step), queued]
  await page.setViewportSize({ width: 1280, height: 800 })
  live.publish({ ...regionLost, drill: { ...drill, steps } })
  await page.getByText(note).waitFor()
  const faults = ['first', 'second'].map((id) => ({ ...regionLost.faults[0]!, id, title: `the ${id} fault` }))
  const outages = [1, 2, 3, 4, 5].map((sinceMs) => ({ ...regionLost.outages[0]!, sinceMs }))
  live.publish({ ...regionLost, faults, outages, drill: { ...drill, steps } })
  await button(page, 'Heal: the second fault').waitFor()
  await page.waitForFunction(`{
    const note = document.querySelector('#steps li:last-child small')
    const { left, bottom } = note.getBoundingClientRect()
    document.elementFromPoint(left + 2, bottom - 2) === note
  }`)
  await page.setViewportSize(desktop)
  live.publish(regionLost)
})

void test('a note that was not recorded stays in its field', async () => {
  await assertPosts(() => enter(page.getByLabel('Write a note'), 'Paged'), { step: { note: 'Paged' } })
  await page.getByRole('alert').waitFor()
  assert.equal(await page.getByLabel('Write a note').inputValue(), 'Paged')
})

void test('Finish asks first, and does not finish until the typed note has been recorded', async () => {
  const steps: unknown[] = []
  let status = 409
  await page.route('**/api/steps', (route) => {
    steps.push(route.request().postDataJSON().step)
    return route.fulfill({ status, json: { done: '', reason: 'no notes' } })
  })
  await page.getByLabel('Write a note').fill('Last words')
  await button(page, 'Finish').click()
  await auditDashboard(page)
  await button(page, 'Cancel').click()
  await finishGameDay(page)
  await page.getByRole('alert').getByText('no notes').waitFor()
  status = 200
  const finished = page.waitForResponse((response) => response.request().postDataJSON()?.step === 'finish')
  await finishGameDay(page)
  await finished
  await page.unrouteAll()
  assert.deepEqual(steps, [{ note: 'Last words' }, { note: 'Last words' }, 'finish'])
})

void test('a blind game day records that the team noticed, and what it suspects', async () => {
  live.publish({ ...regionLost, isBlind: true })
  await assertPosts(() => button(page, 'We noticed it').click(), { step: { notice: true } })
  await assertPosts(() => enter(page.getByLabel('What do you suspect?'), 'DNS'), { step: { suspect: 'DNS' } })
  await auditDashboard(page)
})

void test('a drill from a runbook can only be watched and approved', async () => {
  const approval = { id: '1', question: 'Is everybody here?' }
  live.publish({ ...regionLost, drill: { ...regionLost.drill!, interactive: undefined, approval } })
  await assertPosts(() => enter(button(page, 'Confirm')), { id: '1', approved: true })
  await assertPosts(() => button(page, 'Decline').click(), { id: '1', approved: false })
  assert.equal(await button(page, /^(Heal|Finish)/).count(), 0)
})

void test('a page without a server does not claim to know the state of the clients', async () => {
  live.end('the world was removed')
  await headline(page, /^Disconnected$/).waitFor()
  await page.getByText('the world was removed').waitFor()
})

void test('the page works although all its other requests fail, as they do when Docker changes a network', async () => {
  const other = await browser.newPage()
  await other.route(
    ({ pathname }) => pathname !== '/',
    (route) => route.abort(),
  )
  await other.goto(page.url())
  await other.getByText('Reconnecting').waitFor()
})

void test('the advice of the 403 page works in the same tab, and the report can be reloaded', async (context) => {
  const { world, url } = await startFakeDashboard(context)
  const tab = await browser.newPage()
  await tab.goto(new URL(url).origin)
  await tab.getByText(`status --dashboard --world ${world}`).waitFor()
  await tab.goto(url)
  const [report] = await Promise.all([tab.waitForEvent('popup'), button(tab, 'Open the report').click()])
  await headline(report, /^The report/).waitFor()
  const usedUrl = report.url()
  await report.reload({ waitUntil: 'commit' })
  await report.waitForURL(({ href, searchParams }) => searchParams.has('ticket') && href !== usedUrl)
  await headline(report, /^The report/).waitFor()
  assert.equal(await report.evaluate('origin'), 'null', 'the report must be in a sandbox')

  const withoutToken = await browser.newPage()
  await withoutToken.goto(report.url())
  await withoutToken.getByText('token is missing').waitFor()
})
