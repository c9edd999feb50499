// Starts src/cli/host-agent.ts. This module imports nothing slow, so that the agent and the CLI can load at the same time.
import { type ChildProcess, fork } from 'node:child_process'
import { extname, join } from 'node:path'

const file = join(import.meta.dirname, `host-agent${extname(import.meta.filename)}`)
const idle: ChildProcess[] = []

/** The agent has its own session, and does nothing until it receives its settings. */
export function preloadAgent(): void {
  // A small heap, whose collection in several threads would only cost CPU time.
  const execArgv = ['--max-semi-space-size=4', '--heap-growing-percent=30', '--single-threaded-gc', '--v8-pool-size=1']
  // Sending to an agent that has died emits an error, which its requests report too.
  idle.push(fork(file, { execArgv, detached: true, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] }).on('error', () => {}))
}

export function takeAgent(): ChildProcess {
  if (idle.length === 0) preloadAgent()
  return idle.pop()!
}
