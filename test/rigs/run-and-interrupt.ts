// Runs the CLI and interrupts it when it prints a given line.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { checkout } from '#world/host/checkout.ts'
import type { ProcessResult } from '#util/child-process.ts'
import { cliEntryPoint } from './firedrill.ts'

interface Interruption {
  /** The first matching output line triggers the interruption. */
  readonly at: RegExp
  /** A signal to send or a function to call. */
  readonly by: NodeJS.Signals | (() => void)
}

/** @throws AssertionError if no line matches */
export async function runAndInterrupt(
  argv: readonly string[],
  interruption: Interruption,
  environment: NodeJS.ProcessEnv = {},
): Promise<Omit<ProcessResult, 'exitCode'> & { readonly exitCode: number | null }> {
  const child = spawn(process.execPath, [cliEntryPoint, ...argv, '--verbose'], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...environment },
  })
  const ended = once(child, 'close') as Promise<[number | null]>
  const output = { stdout: '', stderr: '' }
  let isInterrupted = false
  for (const stream of ['stdout', 'stderr'] as const)
    createInterface({ input: child[stream] }).on('line', (line) => {
      output[stream] += `${line}\n`
      if (isInterrupted || !interruption.at.test(line)) return
      isInterrupted = true
      if (typeof interruption.by === 'string') child.kill(interruption.by)
      else interruption.by()
    })
  const [exitCode] = await ended
  assert.ok(isInterrupted, `no output line matched ${interruption.at}:\n${output.stderr}`)
  return { exitCode, ...output }
}
