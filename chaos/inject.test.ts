// The ledger stays accurate when the WAN, Docker or another process interferes with an injection.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseFault } from '#chaos/fault-schema.ts'
import { manualDrill } from '#schema/world/wan.ts'
import { DockerTimeoutError } from '#world/docker/docker-client.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { InjectionFailed } from './fault.ts'
import { healEntries } from './heal.ts'
import { healFault, injectFault, undoFault } from './inject.ts'

const starve = (id: string, time = '1h') => parseFault({ id, kind: 'cpu-starvation', target: 'app.b', for: time })

void test('a WAN timeout before the injection leaves no ledger entry', async () => {
  const world = createFakeWorld()
  const wan = world.gateway.wan.bind(world.gateway)
  let isWritten = false
  world.gateway.wan = (call) => {
    if (isWritten && call.method === 'GET') {
      isWritten = false
      return Promise.reject(new Error('GET wan/ledger: no answer within 3000 ms'))
    }
    isWritten ||= call.method === 'PUT'
    return wan(call)
  }
  await assert.rejects(injectFault(world, manualDrill, starve('one')), /no answer within/)
  assert.deepEqual(world.ledger, [])
  assert.equal(world.limits.size, 0)
})

void test('a Docker timeout leaves the ledger entry for the watchdog, because the request may still execute', async () => {
  const world = createFakeWorld()
  world.limit = () => Promise.reject(new DockerTimeoutError('Docker did not answer POST /containers/x/update', 10_000))
  await assert.rejects(
    injectFault(world, 'd', starve('one')),
    (error) => error instanceof InjectionFailed && !error.isUndone,
  )
  assert.deepEqual(
    world.ledger.map(({ id }) => id),
    ['d.one'],
  )
})

void test('healing an already healed fault does not undo a newer fault on the same target', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', starve('neighbor', '5s'))
  await healEntries(world, [entry])
  await injectFault(world, manualDrill, starve('mine'))
  assert.equal((await undoFault(world, entry)).proof, 'it was already healed')
  assert.ok((world.limits.get('app.b')?.cpus ?? null) !== null)
})

void test('an injection waits for an expired conflicting fault, but is refused immediately by an active one', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', { ...starve('one'), for: 1 })
  const waiting = injectFault(world, 'd', starve('two'))
  await healEntries(world, [entry])
  await waiting
  await assert.rejects(injectFault(world, 'd', starve('three')), /conflict: both set the CPU limit/)
})

const pauseApp = (time = '1h') => parseFault({ id: 'pause', kind: 'container-pause', target: 'app.c', for: time })

void test('nothing is injected from a failed heal until that fault is healed', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', pauseApp())
  const failing = { ...world, unpause: () => Promise.reject(new Error('Docker is not well')) }
  await assert.rejects(healFault(failing, entry), /Docker is not well/)
  await assert.rejects(injectFault(world, manualDrill, starve('two')), /Docker is not well.*fault heal d\.pause/)
  assert.equal(world.limits.size, 0)
  await healFault(world, entry)
  await injectFault(world, manualDrill, starve('two'))
})

void test('an injection waits for the heal of an expired fault on another target', async () => {
  const world = createFakeWorld()
  const { entry } = await injectFault(world, 'd', { ...pauseApp(), for: 0 })
  const waiting = injectFault(world, 'd', starve('two'))
  await new Promise(setImmediate)
  assert.equal(world.limits.size, 0)
  await healFault(world, entry)
  await waiting
})
