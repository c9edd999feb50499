// The end of the world that the files of this folder share, in the middle of a drill; of all files it has the last name.
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { dashboardAddress, type DashboardAddress, urlOf } from '#observe/dashboard/address.ts'
import { isAlive } from '#world/host/process-lock.ts'
import { dashboardFile } from '#world/host/world-files.ts'
import { openChromium } from '#test/rigs/chromium.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { keptByDocker, leftOnMachine } from '#test/rigs/left-on-machine.ts'
import { eventually } from '#test/rigs/rig.ts'
import { struck } from '#test/rigs/struck.ts'
import { docker, leaveWorld, name, takeWorld } from '#test/rigs/take-world.ts'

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
    await takeWorld()
    const { exitCode, stderr } = await firedrill('up', '--world', name)
    assert.equal(exitCode, 0, stderr)
    address = dashboardAddress.parse(JSON.parse(readFileSync(dashboardFile(name), 'utf8')))
    opened = await openChromium()
    if ('missing' in opened) return
    page = await opened.newPage()
    await page.goto(urlOf(address))
    await page.locator('[data-region="a"][data-role="primary"]').waitFor({ timeout: slowMs })
  })
  after(async () => {
    if (!('missing' in opened)) await opened.close()
    await leaveWorld()
    await rm(folder, { recursive: true })
  })

  test('after kill -9 of its drill in a fault goes whole, by down from a fresh process', async () => {
    const argv = ['run', join(folder, 'power-loss.yaml'), '--world', name, '--seed', '1']
    await struck(argv, { at: /✔ Fault: power-loss/, by: 'SIGKILL' })
    const { exitCode, stderr } = await firedrill('down', '--world', name)
    assert.equal(exitCode, 0, stderr)
    assert.equal(await leftOnMachine(docker, name), keptByDocker(stderr), stderr)
  })

  test('has its dashboard end', async () => {
    await eventually('the end of the server', () => Promise.resolve(!isAlive(address.pid)), slowMs)
    assert.ok(!existsSync(dashboardFile(name)))
  })

  test('is told as gone on the page', async (context) => {
    if (page === null) context.skip('missing' in opened ? opened.missing : '')
    else await page.locator('.connection.ended').waitFor({ timeout: slowMs })
  })
})
