import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DriverSettings } from '#schema/load/driver.ts'
import { describeWrite } from './write-facts.ts'

function isSplit(...requests: readonly string[]): boolean {
  const write = requests.map((request) => ({
    method: request.split(' ')[0],
    url: `http://app${request.split(' ')[1]}`,
  }))
  return describeWrite([{ kind: 'http', write } as unknown as DriverSettings]).hasSplitWrite === true
}

test('a write is split only if a change follows the one that stores the key', () => {
  assert.equal(isSplit('PUT /runs/{key}', 'PUT /runs/{run}/file'), true)
  assert.equal(isSplit('POST /drafts', 'PUT /drafts/{draft}?title={key}'), false)
  assert.equal(isSplit('GET /new?title={key}', 'PUT /notes/{key}', 'GET /notes/{key}'), false)
})
