// Introduces label errors into copies of docker-compose.yml and checks that each is reported at its position.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { LineCounter, parse, parseDocument } from 'yaml'
import { standardLayout } from '#protocol/layout.ts'
import { wideLayout } from '#test/fixtures/layouts.ts'
import { checkout } from '../host/checkout.ts'
import { checkComposeRoles } from './compose-roles.ts'

const shipped = readFileSync(join(checkout, 'docker-compose.yml'), 'utf8')

/** Replaces `from`, which must occur exactly once, in the shipped file. */
function changed(from: string, to: string): { text: string; line: number } {
  assert.equal(shipped.split(from).length, 2, `expected ${from} once`)
  return { text: shipped.replace(from, to), line: shipped.slice(0, shipped.indexOf(from)).split('\n').length }
}

function checkText(text: string, layout = standardLayout): ReturnType<typeof checkComposeRoles> {
  const lineCounter = new LineCounter()
  return checkComposeRoles(layout, { file: 'copy.yml', document: parseDocument(text, { lineCounter }), lineCounter })
}
const findingsIn = (text: string, layout = standardLayout): readonly string[] =>
  checkText(text, layout).findings.map(
    ({ where, resource, verdict, expected, seen }) => `${where} ${resource.name} ${verdict}: ${expected}; ${seen}`,
  )

test('every resource in the shipped file is checked and has the correct role', () => {
  const { resources, findings } = checkText(shipped)
  const file = parse(shipped, { merge: true, maxAliasCount: -1 }) as Record<string, object>
  const named = ['services', 'networks', 'volumes'].flatMap((section) => Object.keys(file[section] ?? {}))
  assert.equal(resources, named.length)
  assert.deepEqual(findings, [])
})

test('reports a missing role at the start of the resource', () => {
  const { text, line } = changed(
    '{ <<: *labels, firedrill.service: wan, failover_role: wan }',
    '{ <<: *labels, firedrill.service: wan }',
  )
  const wanLine = text.split('\n').findIndex((each) => each === '  wan:') + 1
  assert.ok(wanLine > 0 && wanLine < line)
  assert.deepEqual(findingsIn(text), [`copy.yml:${wanLine}:3 wan missing: wan (part of wan); none`])
})

test('reports a wrong role at its value', () => {
  const from = 'labels: { <<: *labels-b, firedrill.service: redis }'
  const { text, line } = changed(from, 'labels: { <<: *labels-b, firedrill.service: redis, failover_role: arbiter }')
  const column = (text.split('\n')[line - 1] ?? '').indexOf('arbiter') + 1
  assert.deepEqual(findingsIn(text), [
    `copy.yml:${line}:${column} redis-b contradicting: standby (redis of region b, home is a); "arbiter"`,
  ])
})

test('checks volumes and networks', () => {
  const volume = changed(
    'secrets: { labels: { <<: *labels, failover_role: wan } }',
    'secrets: { labels: { failover_role: vault } }',
  )
  assert.match(findingsIn(volume.text).join(), /^copy\.yml:\d+:\d+ secrets unknown: wan .*"vault"$/)
  const network = changed('labels: { <<: *labels, failover_role: wan }\n    ipam', 'ipam')
  assert.match(findingsIn(network.text).join(), /^copy\.yml:\d+:3 oob missing: /)
})

test('reports a role that is correct for only one home region', () => {
  const { text } = changed(
    'labels: { <<: *labels-a, firedrill.service: bridge }',
    'labels: { <<: *labels-a, firedrill.service: bridge, failover_role: primary }',
  )
  assert.match(findingsIn(text).join(), /bridge-a contradicting: standby \(bridge of region a, home is b\); "primary"$/)
})

test('reports a wrong inherited role for each resource, at the shared definition', () => {
  const { text, line } = changed('failover_role: ${FIREDRILL_ROLE_C:-standby}', 'failover_role: spare')
  const found = findingsIn(text)
  assert.equal(found.length, 6 + 1 + 3)
  for (const each of found) assert.match(each, new RegExp(`^copy\\.yml:${line}:18 .*unknown: .*"spare"$`))
})

test('handles label lists, merges, variables and external resources as compose does', () => {
  const text = [
    'x-labels: &labels { failover_role: $ROLE }',
    'services:',
    '  redis-a: { environment: [FIREDRILL_HOME=a], labels: [failover_role=primary] }',
    '  redis-b: { labels: [failover_role=primary] }',
    '  grafana: { labels: { <<: [*labels] } }',
    'volumes:',
    '  kept: { external: true }',
    '  data:',
    '',
  ].join('\n')
  const [redis, grafana, data, ...rest] = findingsIn(text)
  assert.match(redis ?? '', /^copy\.yml:4:23 redis-b contradicting: standby .*"primary"$/)
  assert.match(grafana ?? '', /^copy\.yml:1:36 grafana missing: one of /)
  assert.match(data ?? '', /^copy\.yml:8:3 data missing: one of /)
  assert.deepEqual(rest, [])
})

test('checks the file with each region as home', () => {
  const text = [
    'services:',
    '  redis-e: { environment: { FIREDRILL_HOME: $FIREDRILL_HOME }, labels: { failover_role: standby } }',
    '  glb-sa: { labels: { failover_role: steering } }',
    '',
  ].join('\n')
  assert.match(
    findingsIn(text, wideLayout).join(),
    /redis-e contradicting: primary \(redis of region e, which is home\)/,
  )
  assert.deepEqual(findingsIn(text), [], 'no part of a standard world')
})

test('rejects a document that is not a compose file', () => {
  assert.throws(() => findingsIn('hello'), /copy\.yml:1:1: not a compose file/)
})
