import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { Box } from '#report/html/ui/graph-layout.ts'
import { regionLost } from '#test/fixtures/dashboard-states.ts'
import { linesOf, outlineOf } from './picture.ts'
import { placePicture } from './region-layout.ts'
import type { LinkState } from './state.ts'

function linkOf(from: string, to: string, condition: LinkState['condition'] = 'active'): LinkState {
  return { id: `${from} -> ${to}`, from, to, condition, label: '' }
}

function overlap(one: Box, other: Box): boolean {
  const sharesColumn = 2 * Math.abs(one.x - other.x) < one.width + other.width
  return sharesColumn && 2 * Math.abs(one.y - other.y) < one.height + other.height
}

void test('a fault does not change the layout', () => {
  const services = regionLost.services.map((service) => ({ ...service, state: 'running', role: null }))
  const links = regionLost.links.map(({ from, to }) => linkOf(from, to)).toReversed()
  assert.deepEqual(outlineOf({ ...regionLost, services, links }), outlineOf(regionLost))
})

void test('a line that stands for several links shows the broken one', () => {
  const links = [linkOf('client.na', 'app.a'), linkOf('client.na', 'redis.a', 'down')]
  assert.partialDeepStrictEqual(linesOf({ ...regionLost, links }), [{ to: 'region a', link: links[1] }])
})

void test('with any services and links, each line has a route and no service covers another', () => {
  const ids = fc.constantFrom(...[...regionLost.regions, ...regionLost.services].map(({ id }) => id))
  const anyParts = fc.record({
    regions: fc.subarray([...regionLost.regions]),
    services: fc.subarray([...regionLost.services]),
    links: fc.array(
      fc.tuple(ids, ids).map(([from, to]) => linkOf(from, to)),
      { minLength: 30 },
    ),
  })
  const isPlaced = fc.property(anyParts, fc.constantFrom('wide', 'narrow'), (parts, screen) => {
    const { boxes, routes, width, height } = placePicture(outlineOf(parts), screen)
    assert.equal(routes.length, linesOf(parts).length)
    for (const { x, y } of [...boxes.values(), ...routes.flatMap(({ points }) => points)])
      assert.ok(x <= width && y <= height)
    const services = parts.services.map(({ id }) => boxes.get(id)!)
    for (const box of services) assert.equal(services.filter((other) => overlap(box, other)).length, 1)
  })
  fc.assert(isPlaced, { numRuns: 40 })
})
