import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eu, na } from '#test/fixtures/layouts.ts'
import type { ComposeWorld } from './health.ts'
import { findUnsharedKeys } from './startup.ts'

test('every client must find the keys of the others', async () => {
  const keys = new Map([na, eu].map((area) => [area, { key: area, id: null }]))
  const control = async (host: string) => ({ present: host === `client.${na}` ? [na, eu] : [eu] })
  assert.deepEqual(await findUnsharedKeys({ gateway: { control } } as unknown as ComposeWorld, keys), [
    `the client in ${eu} does not find a key that the client in ${na} wrote`,
  ])
})
