// The dashboard's page in Firefox. Playwright needs its own build of Firefox, so this test uses WebDriver BiDi directly.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { startFakeDashboard } from '#test/rigs/fake-dashboard.ts'
import { installPackage, waitForInstallation } from '#test/rigs/install-package.ts'
import { pollFor } from '#util/wait.ts'

const firefox = '/usr/bin/firefox-esr'
const withinMs = 60_000

/** The fields of the replies that this test reads. */
interface Reply {
  readonly contexts: readonly { readonly context: string }[]
  readonly result?: { readonly value?: unknown }
}
type Send = (method: string, params?: object) => Promise<Reply>

async function openFirefox(context: TestContext): Promise<Send> {
  await (existsSync(firefox) ? waitForInstallation() : installPackage('firefox-esr'))
  const profile = await mkdtempDisposable(join(tmpdir(), 'firedrill-firefox-'))
  const child = spawn(firefox, ['--headless', '--profile', profile.path, '--remote-debugging-port=0'])
  const closed = once(child, 'close')
  context.after(async () => {
    child.kill()
    await closed
    await profile.remove()
  })
  let output = ''
  child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const address = await pollFor(async () => /(ws:\S+)\n/.exec(output)?.[1] ?? null, withinMs)
  const socket = new WebSocket(`${address ?? assert.fail(output)}/session`)
  await once(socket, 'open')
  const send: Send = async (method, params = {}) => {
    socket.send(JSON.stringify({ id: 1, method, params }))
    const [{ data }] = (await once(socket, 'message')) as [{ data: string }]
    return (JSON.parse(data) as { result?: Reply }).result ?? assert.fail(data)
  }
  await send('session.new', { capabilities: {} })
  return send
}

void test('in Firefox, the token, a menu, Finish and a reload of the report work', async (context) => {
  const { url } = await startFakeDashboard(context)
  const send = await openFirefox(context)
  const listTabs = async (): Promise<string[]> =>
    (await send('browsingContext.getTree')).contexts.map((opened) => opened.context)
  const [dashboardTab] = await listTabs()
  let tab = dashboardTab

  async function waitFor(expression: string): Promise<unknown> {
    const request = { expression, target: { context: tab }, awaitPromise: false }
    // An evaluation fails while the tab navigates.
    const evaluate = async (): Promise<unknown> =>
      (await send('script.evaluate', request).catch(() => null))?.result?.value || null
    return (await pollFor(evaluate, withinMs)) ?? assert.fail(`timed out waiting for ${expression}`)
  }
  const waitForText = (text: string): Promise<unknown> => waitFor(`document.body.innerText.includes('${text}')`)
  async function click(text: string): Promise<void> {
    const center = await waitFor(`{
      const element = [...document.querySelectorAll('button, text')].find(
        (candidate) => candidate.textContent.startsWith('${text}') && candidate.checkVisibility())
      const { x, y, width, height } = element.getBoundingClientRect()
      JSON.stringify({ x: Math.round(x + width / 2), y: Math.round(y + height / 2) })
    }`)
    const move = { type: 'pointerMove', ...(JSON.parse(String(center)) as object) }
    const actions = [move, { type: 'pointerDown', button: 0 }, { type: 'pointerUp', button: 0 }]
    await send('input.performActions', { context: tab, actions: [{ type: 'pointer', id: 'mouse', actions }] })
  }

  await send('browsingContext.setViewport', { context: tab, viewport: { width: 1280, height: 800 } })
  await send('browsingContext.navigate', { context: tab, url: new URL(url).origin, wait: 'complete' })
  await waitForText('token is missing')
  await send('browsingContext.navigate', { context: tab, url })
  await waitForText('Down for')
  await waitForText('all requests fail')
  await waitFor(`document.querySelectorAll('#plots canvas').length === 2`)
  await waitFor('document.documentElement.scrollHeight === innerHeight')
  await click('Region c')
  await waitForText('No faults or commands')
  await click('Close')
  await click('Finish')
  await click('Yes, finish')
  await waitForText('no game day is running')

  await click('Open the report')
  tab = (await pollFor(async () => (await listTabs()).find((other) => other !== dashboardTab) ?? null, withinMs))!
  await waitForText('The report')
  const usedTicket = await waitFor('location.search')
  await send('browsingContext.reload', { context: tab })
  await waitFor(`location.search !== '${String(usedTicket)}' && document.body.innerText === 'The report'`)
  await waitFor(`origin === 'null'`)
})
