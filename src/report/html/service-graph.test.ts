import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { h } from 'preact'
import { renderToString } from 'preact-render-to-string'
import { importJsx } from './bundle.ts'
import type { GraphEdge } from './ui/service-graph.tsx'

const { serviceGraphView } = await importJsx(() => import('./ui/service-graph.tsx'))

void test('any graph is drawn, with cycles, unconnected services and names that an object inherits', () => {
  const names = ['app', 'db', 'cache', '1', 'constructor', '__proto__', 'a-service-with-a-long-name']
  const nodes = names.map((id) => ({ id, label: id }))
  const pairs = names.flatMap((from) => names.filter((to) => to !== from).map((to) => ({ from, to })))
  const isDrawn = fc.property(fc.shuffledSubarray(pairs), fc.constantFrom('', 'required'), (chosen, label) => {
    const edges = chosen.map((pair): GraphEdge => ({ ...pair, label, tone: 'strong', title: '' }))
    const svg = renderToString(h('div', null, serviceGraphView({ title: '', nodes, edges })))
    assert.doesNotMatch(svg, /NaN|undefined|Infinity/)
    assert.equal(svg.split('class="head"').length - 1, edges.length)
  })
  fc.assert(isDrawn, { numRuns: 20 })
})
