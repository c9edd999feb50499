import assert from 'node:assert/strict'
import { test } from 'node:test'
import { remoteAreasOf, layoutSchema, standardLayout } from '#schema/layout.ts'
import { wideLayout } from '#test/fixtures/layouts.ts'
import { linkLine, mapGeometry, type MapShape } from './map-geometry.ts'

const largest = layoutSchema.parse({
  regions: ['a', 'b', 'c', 'd', 'e', 'f', 'g'],
  areas: { na: 'a', eu: 'b', ap: 'c', sa: 'd', af: 'e', me: 'f', oc: 'g' },
})

for (const [shape, name, layout] of (['wide', 'narrow'] as const satisfies readonly MapShape[]).flatMap((shape) => [
  [shape, shape, standardLayout] as const,
  [shape, `${shape}, five regions`, wideLayout] as const,
  [shape, `${shape}, maximum size`, largest] as const,
  [shape, `${shape}, no remote areas`, { ...standardLayout, areas: {} }] as const,
])) {
  const { regions } = layout
  const areas = remoteAreasOf(layout)
  const geometry = mapGeometry(shape, regions, areas)
  const boxes = [...geometry.sites]

  void test(`${name}: all sites are inside the map and do not overlap`, () => {
    assert.deepEqual([...geometry.sites.keys()], [...regions, ...areas])
    for (const [site, { x, y, width, height }] of boxes) {
      assert.ok(x - width / 2 >= 0 && x + width / 2 <= geometry.width, site)
      assert.ok(y - height / 2 >= 0 && y + height / 2 <= geometry.height, site)
      for (const [other, at] of boxes.filter(([each]) => each !== site)) {
        const apart = Math.abs(at.x - x) >= (width + at.width) / 2 || Math.abs(at.y - y) >= (height + at.height) / 2
        assert.ok(apart, `${site} and ${other}`)
      }
    }
  })

  void test(`${name}: no site covers the point where a cut link is marked`, () => {
    for (const [from, start] of boxes)
      for (const [to, end] of boxes) {
        if (from === to || !(start.isRegion || end.isRegion)) continue
        const middle = linkLine(geometry, from, to)?.middle
        assert.ok(middle)
        for (const [site, { x, y, width, height }] of boxes) {
          const hidden = Math.abs(middle.x - x) < width / 2 && Math.abs(middle.y - y) < height / 2
          assert.ok(!hidden, `${from} -> ${to} under ${site}`)
        }
      }
  })
}

void test('the two directions of a link lie beside each other', () => {
  const geometry = mapGeometry('wide', standardLayout.regions, remoteAreasOf(standardLayout))
  assert.notEqual(linkLine(geometry, 'a', 'b')?.middle.y, linkLine(geometry, 'b', 'a')?.middle.y)
})
