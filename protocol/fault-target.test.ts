import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readTarget } from './fault-target.ts'

void test('each form of a target is read', () => {
  assert.deepEqual(readTarget('region eu1'), { form: 'region', region: 'eu1' })
  assert.deepEqual(readTarget('bridge b'), { form: 'bridge', region: 'b' })
  assert.deepEqual(readTarget('a -> b,c'), { form: 'one-way', from: ['a'], to: ['b', 'c'] })
  assert.deepEqual(readTarget('a,na <-> b'), { form: 'both-ways', from: ['a', 'na'], to: ['b'] })
  assert.deepEqual(readTarget('a,na|b|c'), { form: 'groups', groups: [['a', 'na'], ['b'], ['c']] })
  assert.deepEqual(readTarget('all'), { form: 'all-links' })
  assert.deepEqual(readTarget('bridge.b,etcd.*, wan'), {
    form: 'services',
    services: [
      { name: 'bridge.b', service: 'bridge', site: 'b' },
      { name: 'etcd.*', service: 'etcd', site: '*' },
      { name: 'wan', service: 'wan', site: null },
    ],
  })
})

void test('a site may be called as a form is', () => {
  assert.deepEqual(readTarget('region -> bridge'), { form: 'one-way', from: ['region'], to: ['bridge'] })
})

void test('half a target is none', () => {
  for (const text of ['', 'a', 'region', 'region a, region b', 'a ->', 'a|', 'etcd.', 'etcd.a,', 'a -> b|c'])
    assert.deepEqual(readTarget(text), { form: 'other' }, text)
})
