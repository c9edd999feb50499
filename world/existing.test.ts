// What becomes of a world that is there already.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { courseFor, type ExistingWorld, notReady } from './existing.ts'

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
  orders: 2003,
}

test('where there is nothing, a world is made; networks alone are nobody’s loss', () => {
  const none = { ...healthy, containers: 0, volumes: 0, absent: ['wan'], orders: null, faults: null }
  assert.deepEqual(courseFor(none, false), { does: 'make', instead: null })
  assert.deepEqual(courseFor(none, true), { does: 'make', instead: null })
})

test('a world as it is wanted is used, and what is dead or paused in it is brought back', () => {
  assert.deepEqual(courseFor(healthy, false), { does: 'use' })
  assert.deepEqual(courseFor({ ...healthy, ended: ['app.a'], paused: ['redis.c'] }, false), {
    does: 'mend',
    start: ['app.a'],
    thaw: ['redis.c'],
  })
})

test('a world with data is removed only if that was said', () => {
  for (const each of [
    { ...healthy, difference: 'commit quorum -> async' },
    { ...healthy, absent: ['postgres.b'] },
    { ...healthy, difference: 'its images are older than this checkout', orders: null },
    { ...healthy, difference: 'home a -> b', orders: 0, faults: ['region-freeze of region c (id manual.f1)'] },
    { ...healthy, difference: 'home a -> b', orders: 0, faults: null },
    { ...healthy, containers: 0, absent: ['wan'], orders: null, faults: null },
  ]) {
    const course = courseFor(each, false)
    assert.equal(course.does, 'refuse')
    assert.match(
      course.does === 'refuse' ? course.why : '',
      /deletes .*orders.*: \.\/firedrill up --recreate --world x$/,
    )
    assert.equal(courseFor(each, true).does, 'make')
  }
})

test('a world that lacks containers can be brought back, also one that was built otherwise: both is told', () => {
  const words = (change: Partial<ExistingWorld>): string => {
    const course = courseFor({ ...healthy, ...change }, false)
    return course.does === 'refuse' ? course.why : ''
  }
  assert.match(
    words({ absent: ['postgres.b'] }),
    /Docker has no postgres\.b of it; bring it back: \.\/firedrill heal --world x; or/,
  )
  const otherwise = words({ absent: ['postgres.b'], difference: 'home a -> b' })
  assert.match(
    otherwise,
    /^it was built otherwise \(home a -> b\), and Docker has no postgres\.b of it; bring it back: \.\/firedrill heal /,
  )
})

test('nobody misses a world of another topology that nobody has written to', () => {
  assert.deepEqual(courseFor({ ...healthy, difference: 'home a -> b', orders: 0 }, false), {
    does: 'make',
    instead: 'it was built otherwise (home a -> b), and nobody has written to it',
  })
})

test('a world with a fault in force is neither used nor removed: both commands that help are named', () => {
  const frozen = { ...healthy, paused: ['app.c'], faults: ['region-freeze of region c (id manual.f1)'] }
  const course = courseFor(frozen, false)
  assert.equal(course.does, 'refuse')
  assert.match(
    course.does === 'refuse' ? course.why : '',
    /^it has region-freeze of region c \(id manual\.f1\); heal it: \.\/firedrill heal --world x; or recreate it, which deletes 2003 orders and ends region-freeze/,
  )
})

test('what goes is told with its number', () => {
  const words = (orders: number | null): string => notReady({ ...healthy, orders }, 'not ready after 180 s: app.a')
  assert.match(words(1), /^not ready after 180 s: app\.a; try /)
  assert.match(words(1), /which deletes 1 order:/)
  assert.match(words(0), /which deletes 0 orders:/)
  assert.match(words(null), /which deletes an unknown number of orders:/)
})
