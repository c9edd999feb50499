import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseFaultTarget } from './fault-target.ts'

void test('parses every target form', () => {
  assert.deepEqual(parseFaultTarget('region eu1'), { form: 'region', region: 'eu1' })
  assert.deepEqual(parseFaultTarget('bridge b'), { form: 'bridge', region: 'b' })
  assert.deepEqual(parseFaultTarget('a -> b,c'), { form: 'one-way', from: ['a'], to: ['b', 'c'] })
  assert.deepEqual(parseFaultTarget('a,na <-> b'), { form: 'both-ways', from: ['a', 'na'], to: ['b'] })
  assert.deepEqual(parseFaultTarget('a,na|b|c'), { form: 'groups', groups: [['a', 'na'], ['b'], ['c']] })
  assert.deepEqual(parseFaultTarget('all'), { form: 'all-links' })
  assert.deepEqual(parseFaultTarget('bridge.b,etcd.*, wan'), {
    form: 'services',
    services: [
      { name: 'bridge.b', service: 'bridge', site: 'b' },
      { name: 'etcd.*', service: 'etcd', site: '*' },
      { name: 'wan', service: 'wan', site: null },
    ],
  })
})

void test('a site name may equal a target keyword', () => {
  assert.deepEqual(parseFaultTarget('region -> bridge'), { form: 'one-way', from: ['region'], to: ['bridge'] })
})

void test('a malformed target has the form "other"', () => {
  for (const text of ['', 'a', 'region', 'region a, region b', 'a ->', 'a|', 'etcd.', 'etcd.a,', 'a -> b|c'])
    assert.deepEqual(parseFaultTarget(text), { form: 'other' }, text)
})
