import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import { redactorOf, secretsVariable, storeSecrets } from './redact.ts'

/** Holds one file. */
function fakeWan(): Dockerode.Container {
  let archive: Buffer | null = null
  return {
    getArchive: async () => archive && Readable.from(archive),
    putArchive: async (written: Buffer) => (archive = written),
  } as unknown as Dockerode.Container
}

test('secrets are recovered from an environment and removed in plain, URL and JSON form', async () => {
  const redact = await redactorOf(
    fakeWan(),
    Object.entries(secretsVariable(['', 'p$', 'p$"@x'])).map((pair) => pair.join('=')),
  )
  assert.equal(redact('p$"@x u:p%24%22%40x@db "p$\\"@x" p$ p'), '*** u:***@db "***" *** p')
  assert.equal((await redactorOf(fakeWan(), []))('p$'), 'p$')
})

test('the secrets of all earlier drills are removed', async () => {
  const wan = fakeWan()
  await storeSecrets(wan, ['first'])
  await storeSecrets(wan, ['second'])
  assert.equal((await redactorOf(wan, []))('first second third'), '*** *** third')
})
