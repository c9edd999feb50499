import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeNotReady, type ExistingWorld, planStartup } from './existing.ts'

const healthy: ExistingWorld = {
  name: 'x',
  containers: 34,
  volumes: 14,
  absent: [],
  ended: [],
  paused: [],
  difference: null,
  recreate: './firedrill up --recreate --world x',
  faults: [],
  records: 2003,
}

test('creates the world if it has no containers or volumes', () => {
  const none = { ...healthy, containers: 0, volumes: 0, absent: ['wan'], records: null, faults: null }
  assert.deepEqual(planStartup(none, false), { does: 'create', instead: null })
  assert.deepEqual(planStartup(none, true), { does: 'create', instead: null })
})

test('reuses a matching world and resumes its stopped and paused containers', () => {
  assert.deepEqual(planStartup(healthy, false), { does: 'use' })
  assert.deepEqual(planStartup({ ...healthy, ended: ['app.a'], paused: ['redis.c'] }, false), {
    does: 'repair',
    start: ['app.a'],
    thaw: ['redis.c'],
  })
})

test('removes a world with data only with consent', () => {
  for (const existing of [
    { ...healthy, difference: 'commit quorum -> async' },
    { ...healthy, absent: ['postgres.b'] },
    { ...healthy, difference: 'its images are older than this checkout', records: null },
    { ...healthy, difference: 'home a -> b', records: 0, faults: ['region-freeze of region c (id manual.f1)'] },
    { ...healthy, difference: 'home a -> b', records: 0, faults: null },
    { ...healthy, containers: 0, absent: ['wan'], records: null, faults: null },
  ]) {
    const plan = planStartup(existing, false)
    assert.equal(plan.does, 'refuse')
    assert.match(
      plan.does === 'refuse' ? plan.why : '',
      /deletes ([\d,]+ records|its data).*: \.\/firedrill up --recreate --world x$/,
    )
    assert.equal(planStartup(existing, true).does, 'create')
  }
})

test('suggests heal for missing containers, and also reports different settings', () => {
  const message = (change: Partial<ExistingWorld>): string => {
    const plan = planStartup({ ...healthy, ...change }, false)
    return plan.does === 'refuse' ? plan.why : ''
  }
  assert.match(
    message({ absent: ['postgres.b'] }),
    /it is missing postgres\.b; repair it: \.\/firedrill fault heal --world x; or/,
  )
  const otherwise = message({ absent: ['postgres.b'], difference: 'home a -> b' })
  assert.match(
    otherwise,
    /^it was created with different settings \(home a -> b\), and it is missing postgres\.b; repair it: \.\/firedrill fault heal /,
  )
})

test('replaces an empty world that has a different topology', () => {
  assert.deepEqual(planStartup({ ...healthy, difference: 'home a -> b', records: 0 }, false), {
    does: 'create',
    instead: 'it was created with different settings (home a -> b), and it contains no data',
  })
})

test('refuses a world with an active fault, and suggests both heal and recreate', () => {
  const frozen = { ...healthy, paused: ['app.c'], faults: ['region-freeze of region c (id manual.f1)'] }
  const plan = planStartup(frozen, false)
  assert.equal(plan.does, 'refuse')
  assert.match(
    plan.does === 'refuse' ? plan.why : '',
    /^it has region-freeze of region c \(id manual\.f1\); heal it: \.\/firedrill fault heal --world x; or recreate it, which deletes 2,003 records and ends region-freeze/,
  )
})

test('states how many orders would be deleted', () => {
  const message = (records: number | null): string =>
    describeNotReady({ ...healthy, records }, 'not ready after 180 s: app.a')
  assert.match(message(1), /^not ready after 180 s: app\.a; try /)
  assert.match(message(1), /which deletes 1 record:/)
  assert.match(message(0), /which deletes 0 records:/)
  assert.match(message(null), /which deletes its data:/)
})
