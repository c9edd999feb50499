// Observes a real world's pending operations, and kills commands in the middle of one.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { asReference } from '#shipped-stacks/reference/control/data-set-view.ts'
import { waitForWatchdogOperations } from '#shipped-stacks/reference/control/pending-operations.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { cliEntryPoint } from './firedrill.ts'
import { eventually } from './rig.ts'

const withinMs = 120_000

export async function killCommandWhen(argv: readonly string[], isDue: () => Promise<boolean>): Promise<void> {
  const child = spawn(process.execPath, [cliEntryPoint, ...argv], { stdio: ['ignore', 'ignore', 'inherit'] })
  const exited = once(child, 'exit')
  await eventually(`the moment to kill ${argv[0]}`, isDue, withinMs).finally(() => child.kill('SIGKILL'))
  assert.deepEqual(await exited, [null, 'SIGKILL'])
}

export async function untilNothingIsPending(world: ContainerWorld): Promise<void> {
  assert.deepEqual(await waitForWatchdogOperations(asReference(world)), [])
}
