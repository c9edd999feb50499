import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createProgram } from './program.ts'

for (const commandLine of ['advise', 'advise --rto 15m', 'advise --rpo 0s'])
  void test(`${commandLine} is refused with an example`, async () => {
    const program = await createProgram('advise')
    await assert.rejects(program.parseAsync(commandLine.split(' '), { from: 'user' }), {
      message: 'both --rto and --rpo are required, for example: ./firedrill advise --rto 15m --rpo 1m',
    })
  })
