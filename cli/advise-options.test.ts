// `advise` without its objectives shows how to give them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createProgram } from './program.ts'

for (const words of ['advise', 'advise --rto 15m', 'advise --rpo 0s'])
  void test(`${words} is refused with an example`, async () => {
    const program = await createProgram('advise')
    await assert.rejects(program.parseAsync(words.split(' '), { from: 'user' }), {
      message: 'expected both --rto and --rpo, such as: ./firedrill advise --rto 15m --rpo 1m',
    })
  })
