// Removes the world that this folder's tests share, in the middle of a drill. This file name must sort last.
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { dashboardAddress, type DashboardAddress, urlOf } from '#dashboard/address.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { dashboardFile } from '#world/host/checkout.ts'
import { openChromium } from '#test/rigs/chromium.ts'
import { button } from '#test/rigs/dashboard-page.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { countLeftoverResources, countStuckNetworks } from '#test/rigs/left-on-machine.ts'
import { eventually } from '#test/rigs/rig.ts'
import { runAndInterrupt } from '#test/rigs/run-and-interrupt.ts'
import { acquireSharedWorld, docker, releaseSharedWorld, sharedWorldName } from '#test/rigs/take-world.ts'

const slowMs = 120_000
const powerLoss = `title: Lose a region that is not home
load: { rate: 30/s }
steady-state-hypothesis: { success-rate: '>= 90%', p99: '<= 3s' }
method:
  - hold: 1s
  - fault: { id: outage, kind: power-loss, target: region c }
  - hold: 60s
`

describe('a world that is removed', () => {
  let folder: string
  let address: DashboardAddress
  let opened: Browser | { readonly missing: string }
  let page: Page | null = null

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'firedrill-removed-'))
    await writeFile(join(folder, 'power-loss.yaml'), powerLoss)
    await acquireSharedWorld()
    const { exitCode, stderr } = await firedrill('up', '--world', sharedWorldName)
    assert.equal(exitCode, 0, stderr)
    address = dashboardAddress.parse(JSON.parse(readFileSync(dashboardFile(sharedWorldName), 'utf8')))
    opened = await openChromium()
    if ('missing' in opened) return
    page = await opened.newPage()
    await page.goto(urlOf(address))
    await button(page, /^Region a primary/).waitFor({ timeout: slowMs })
  })
  after(async () => {
    if (!('missing' in opened)) await opened.close()
    await releaseSharedWorld()
    await rm(folder, { recursive: true })
  })

  test('by down leaves nothing behind, even after its drill was killed during a fault', async () => {
    const argv = ['run', join(folder, 'power-loss.yaml'), '--world', sharedWorldName, '--seed', '1']
    await runAndInterrupt(argv, { at: /• Fault: power-loss/, by: 'SIGKILL' })
    const { exitCode, stderr } = await firedrill('down', '--world', sharedWorldName)
    assert.equal(exitCode, 0, stderr)
    assert.equal(await countLeftoverResources(docker, sharedWorldName), countStuckNetworks(stderr), stderr)
  })

  test('stops its dashboard', async () => {
    await eventually('the dashboard server to exit', () => Promise.resolve(!isAlive(address.pid)), slowMs)
    assert.ok(!existsSync(dashboardFile(sharedWorldName)))
  })

  test('is shown as removed on the dashboard page', async (context) => {
    if (page === null) context.skip('missing' in opened ? opened.missing : '')
    else
      await page
        .locator('header')
        .getByText(/removed/)
        .waitFor({ timeout: slowMs })
  })
})
