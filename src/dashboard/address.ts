// Finds the address of a world's dashboard, and starts the dashboard if it is not running.
import { readFile } from 'node:fs/promises'
import { z } from 'zod'
import { lastLines } from '#util/child-process.ts'
import { startDetached } from '#world/host/detached.ts'
import { dashboardFile, dashboardLockFile, dashboardLogFile } from '#world/host/checkout.ts'
import { EnvironmentError } from '#util/errors.ts'
import { inspectFileLock } from '#world/host/process-lock.ts'
import { readJsonFile } from '#util/files.ts'
import { pollUntil } from '#util/wait.ts'

export const dashboardAddress = z.object({ pid: z.number(), port: z.number(), token: z.string() })
export type DashboardAddress = z.infer<typeof dashboardAddress>

const startsWithinMs = 30_000
const pollIntervalMs = 100

/** The token is in the URL fragment, which browsers never send, so it appears in no server log. */
export function urlOf({ port, token }: DashboardAddress): string {
  return `http://127.0.0.1:${port}/#token=${token}`
}

/** Returns null unless the recorded process owns the lock, because a killed dashboard leaves a stale address file. */
async function running(world: string): Promise<DashboardAddress | null> {
  const { state, holder } = await inspectFileLock(dashboardLockFile(world))
  if (state !== 'held') return null
  const address = await readJsonFile(dashboardFile(world), dashboardAddress)
  return address?.pid === holder.pid ? address : null
}

/**
 * Returns the URL of the world's dashboard, starting it if necessary.
 * @throws EnvironmentError if it does not start
 */
export async function ensureDashboard(
  world: string,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<string> {
  const logFile = dashboardLogFile(world)
  const program = ['src/cli/main.ts', 'dashboard-server', '--world', world] as const
  let exitCode: number | null = 0
  const poll = async (): Promise<DashboardAddress | null> => {
    const found = await running(world)
    // Start the process if it has not been started, or if it exited with 0 because another dashboard had the lock. That
    // other dashboard may have been shutting down after its world was removed.
    if (found === null && exitCode === 0) {
      exitCode = null
      void startDetached({ program, cwd: process.cwd(), logFile, environment }).ended.then((code) => (exitCode = code))
    }
    return found
  }
  const isSettled = (found: DashboardAddress | null): boolean => found !== null || Boolean(exitCode)
  const address = await pollUntil(poll, isSettled, startsWithinMs, pollIntervalMs)
  if (address !== null) return urlOf(address)
  const lastLine = lastLines(await readFile(logFile, 'utf8').catch(() => ''), 1).replace(/^firedrill: /, '')
  throw new EnvironmentError(
    `the dashboard of world ${world} did not start: ${lastLine || 'no output'}. See ${logFile}`,
  )
}
