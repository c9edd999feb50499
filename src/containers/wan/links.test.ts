// Flapping and expiry of link changes, on the real clock.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sitesOf, standardLayout } from '#schema/topology/layout.ts'
import { mockTimers } from '#test/fixtures/mock-timers.ts'
import { createLog } from '#util/log.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import { addLayers, renewLayers } from './layers.ts'
import { Links } from './links.ts'
import { createSharedMemory, settingFields, settingWidth, SharedTable } from './shared-table.ts'

void test('a flapping link toggles automatically and stays up after the change expires', async () => {
  const table = new SharedTable(createSharedMemory(sitesOf(standardLayout)))
  const links = new Links(standardLayout, table, createLog('wan', 'silent', {}))
  const isUp = (): boolean =>
    table.settings[table.activeOffset() + table.flowIndex(0, 1, 0) * settingWidth + settingFields.up] === 1
  const states: boolean[] = [isUp()]
  const turns = { onMs: 60, offMs: 60 }
  links.change([{ id: 'flap', from: [a], to: [b], set: { up: false }, turns, expiresInMs: 400 }])
  const deadline = performance.now() + 5000
  while (links.state().layers.length > 0) {
    assert.ok(performance.now() < deadline, 'expected the change to expire')
    if (isUp() !== states.at(-1)) states.push(isUp())
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
  assert.ok(states.length >= 4, `too few transitions: ${states.join(', ')}`)
  while (!isUp()) {
    assert.ok(performance.now() < deadline, 'expected the link up after the expiry')
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
})

void test('healing a flapping link while it is down brings it up immediately', () => {
  const table = new SharedTable(createSharedMemory(sitesOf(standardLayout)))
  const links = new Links(standardLayout, table, createLog('wan', 'silent', {}))
  links.change([{ id: 'flap', from: [a], to: [b], set: { up: false }, turns: { onMs: 10_000, offMs: 50 } }])
  const isUp = (): boolean => links.state().effective.every(({ up }) => up)
  assert.equal(isUp(), false)
  links.heal('flap')
  assert.equal(isUp(), true)
})

const cut = (id: string, more: object = {}) => ({
  id,
  from: [a],
  to: [b],
  set: { up: false },
  ...more,
})

void test('the end of a change is recorded with its time and cause: expired, removed or replaced', async () => {
  const links = new Links(
    standardLayout,
    new SharedTable(createSharedMemory(sitesOf(standardLayout))),
    createLog('wan', 'silent', {}),
  )
  const why = (): readonly string[] => links.state().ended.map((ended) => `${ended.id} ${ended.why}`)
  const beganNs = BigInt(links.state().atNs)
  links.change([cut('one'), cut('two', { expiresInMs: 60 }), { ...cut('two'), to: [c], expiresInMs: 60 }])
  const changedNs = links.change([cut('one')])
  assert.deepEqual(links.state().ended, [{ id: 'one', why: 'replaced', atNs: changedNs.toString() }])
  const healedNs = links.heal('one')
  assert.deepEqual(links.state().ended[1], { id: 'one', why: 'removed', atNs: healedNs.toString() })
  const deadline = performance.now() + 5000
  while (why().length < 3) {
    assert.ok(performance.now() < deadline, `no expiry was recorded: ${why().join(', ')}`)
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
  assert.equal(why()[2], 'two expired')
  const afterMs = Number(BigInt(links.state().ended[2]?.atNs ?? 0) - beganNs) / 1e6
  assert.ok(afterMs >= 60 && afterMs < 2000, `the change ended after ${afterMs} ms instead of 60 ms`)
  links.heal('two')
  assert.equal(why().length, 3)
})

void test('renewal changes only the expiry time and does not revive an ended change', () => {
  let layers = addLayers([], [cut('flap', { turns: { onMs: 100, offMs: 50 }, expiresInMs: 1000 })], 0)
  layers = addLayers(layers, [{ ...cut('above'), set: { up: true }, expiresInMs: 1000 }, cut('stays')], 10)
  layers = renewLayers(layers, 'flap', 5000)
  layers = renewLayers(layers, 'stays', 5000)
  assert.deepEqual(
    layers.map((layer) => [layer.change.id, layer.sinceMs, layer.expiresAtMs]),
    [
      ['flap', 0, 5000],
      ['above', 10, 1010],
      ['stays', 10, null],
    ],
  )
  const links = new Links(
    standardLayout,
    new SharedTable(createSharedMemory(sitesOf(standardLayout))),
    createLog('wan', 'silent', {}),
  )
  links.renew('flap', 1000)
  assert.deepEqual(links.state().layers, [])
})

void test('healing one of two overlapping cuts leaves the other active', () => {
  for (const [first, second] of [
    ['one', 'two'],
    ['two', 'one'],
  ] as const) {
    const links = new Links(
      standardLayout,
      new SharedTable(createSharedMemory(sitesOf(standardLayout))),
      createLog('wan', 'silent', {}),
    )
    links.change([cut('one')])
    links.change([cut('two', { turns: { onMs: 60_000, offMs: 50 } })])
    const isUp = (): boolean | undefined => links.state().effective.find((link) => link.from === a && link.to === b)?.up
    links.heal(first)
    assert.equal(isUp(), false, `${second} alone`)
    links.heal(second)
    assert.equal(isUp(), true)
  }
})

void test('a transition is not missed if the timer fires just before it', (context) => {
  let nowMs = 0
  mockTimers(context.mock, { apis: ['setTimeout'] })
  // Each reading of the clock takes 1 ms.
  context.mock.method(process.hrtime, 'bigint', () => BigInt(nowMs++) * 1_000_000n)
  for (const earlyMs of [1, 2, 3, 4]) {
    const table = new SharedTable(createSharedMemory(sitesOf(standardLayout)))
    const links = new Links(standardLayout, table, createLog('wan', 'silent', {}))
    nowMs = 0
    links.change([{ id: 'flap', from: [a], to: [b], set: { up: false }, turns: { onMs: 1000, offMs: 4000 } }])
    nowMs = 1000 - earlyMs
    context.mock.timers.tick(1000)
    context.mock.timers.tick(10)
    assert.equal(table.settings[table.activeOffset() + table.flowIndex(0, 1, 0) * settingWidth + settingFields.up], 1)
    links.heal('flap')
  }
})
