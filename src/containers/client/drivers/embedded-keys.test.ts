import assert from 'node:assert/strict'
import { test } from 'node:test'
import { extractKeys } from './embedded-keys.ts'

test('a key counts once in each text, whatever surrounds it', () => {
  const key = '2027-01-01T00-00-00Z-incident-20261224.1-east-000007'
  const texts = [JSON.stringify({ key, title: key }), `note-${key}-1798761600.txt`, 'an earlier row']
  assert.deepEqual(
    extractKeys(
      texts.map((text) => [text]),
      [key],
    ),
    [[key], [key]],
  )
  assert.ok(
    !extractKeys([[`${key}1`]], [key])
      .flat()
      .includes(key),
  )
})
