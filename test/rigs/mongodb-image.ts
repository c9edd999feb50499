import assert from 'node:assert/strict'
import { runProcess } from '#util/child-process.ts'
import { checkout } from '#world/host/checkout.ts'

export async function buildMongodbImage(): Promise<void> {
  const argv = ['docker', 'build', '--target=server', '--tag=firedrill-mongodb', 'examples/mongodb'] as const
  const { exitCode, stdout, stderr } = await runProcess(argv, { cwd: checkout })
  assert.equal(exitCode, 0, stdout + stderr)
}
