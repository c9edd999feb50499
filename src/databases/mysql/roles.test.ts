import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MysqlRoles, type Observation, type Source } from './roles.ts'

function source(serverId: string, state: 'running' | 'connecting' | 'stopped'): Source {
  return { address: serverId, serverId, isConnected: state === 'running', isStopped: state === 'stopped' }
}

function server(name: string, mode: 'writable' | 'read-only', ...sources: Source[]): Observation {
  return { name, identity: name, serverId: name, isWritable: mode === 'writable', sources }
}

/** Whether each server accepts writes, in the order of the observations. */
function decide(...observations: Observation[]): boolean[] {
  const roles = new MysqlRoles()
  return observations.map((observed) => roles.update(observed).acceptsWrites)
}

void test('a replica that was always writable is promoted only by removing its source', () => {
  const states = (['running', 'connecting', 'stopped'] as const).map((state) =>
    server('b', 'writable', source('a', state)),
  )
  assert.deepEqual(decide(...states, server('b', 'writable')), [false, false, false, true])
})

void test('a read-only replica is promoted once it is both stopped and writable', () => {
  assert.deepEqual(
    decide(
      server('b', 'read-only', source('a', 'running')),
      server('b', 'writable', source('a', 'connecting')),
      server('b', 'writable', source('a', 'stopped'), source('c', 'running')),
      server('b', 'writable', source('a', 'stopped')),
    ),
    [false, false, false, true],
  )
})

void test('of two servers that replicate from each other, only one at a time accepts writes', () => {
  const [fromA, fromB] = [source('a', 'running'), source('b', 'running')]
  const [a, b] = [server('a', 'writable', fromB), server('b', 'writable', fromA)]
  assert.deepEqual(decide(a, b, a, b), [false, false, false, false])
  const passive = server('b', 'read-only', fromA)
  assert.deepEqual(decide(passive, a, b, a), [false, true, false, true])
  assert.deepEqual(decide(passive, a, server('b', 'writable', source('a', 'connecting'))), [false, true, true])
})

void test('a cluster is a replica if one of its members replicates from elsewhere', () => {
  const member = (name: string, ...sources: Source[]) => ({ ...server(name, 'writable', ...sources), group: 'galera' })
  assert.deepEqual(decide(member('a', source('z', 'running')), member('b'), member('a'), member('b')), [
    false,
    false,
    true,
    true,
  ])
})

void test("a cluster's writes have one node until its membership changes", () => {
  const roles = new MysqlRoles()
  function write(member: string, view: string): string {
    roles.update({ ...server(member, 'writable'), cluster: { name: view } })
    return roles.nameWriter(member)
  }
  assert.equal(write('a', 'view 1'), write('b', 'view 1'))
  assert.notEqual(write('b', 'view 1'), write('b', 'view 2'))
})
