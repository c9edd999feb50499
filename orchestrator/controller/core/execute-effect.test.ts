import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PermitRequest } from '#services/shared/reference/permit.ts'
import { runProcedure, type CommandHandlers } from '#services/shared/procedure.ts'
import { fenceAroundA } from '#test/fixtures/core-states.ts'
import { b } from '#test/fixtures/layouts.ts'
import { claimFromSwap, promotionFromCommit } from './evidence.ts'
import type { Input } from './inputs.ts'
import { type ControllerCommands, executeEffect } from './execute-effect.ts'

const request = { run: 'a-run', atNs: '7000000000' }

async function outcomeOf(givePermit: () => PermitRequest): Promise<Input | null> {
  const fence = fenceAroundA(claimFromSwap(2, '7', 'active'), 1, 'promise')
  const effect = { kind: 'permit', promotion: promotionFromCommit(fence, b, []), request, validForMs: 3000 } as const
  const commands: Partial<CommandHandlers<ControllerCommands>> = { givePermit }
  return await runProcedure(executeEffect(effect), commands as CommandHandlers<ControllerCommands>)
}

test("the response to a permit is the gate's next request", async () => {
  const next = { ...request, atNs: '7500000000' }
  assert.deepEqual(await outcomeOf(() => next), { kind: 'permit-request', epoch: 2, request: next })
})

test('a rejected permit yields no request, so that a new one is fetched', async () => {
  const refuse = (): never => {
    throw new Error('409')
  }
  assert.deepEqual(await outcomeOf(refuse), { kind: 'permit-request', epoch: 2, request: null })
})
