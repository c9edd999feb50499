import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Command } from 'commander'
import { commandContext } from '#cli/command-context.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { registerMoves } from './move-primary.ts'

test('a move to an unknown region or of an unknown data set is refused', async () => {
  const program = new Command()
  registerMoves(program, { ...commandContext, inWorld: (_name, _lockAs, work) => work(createFakeWorld()) })
  const run = (line: string) => program.parseAsync(line.split(' '), { from: 'user' })
  await assert.rejects(run('failover --to d'), /--to must be one of a, b, c, not "d"/)
  await assert.rejects(run('failback --data-set stock'), /--data-set must be one of orders, not "stock"/)
})
