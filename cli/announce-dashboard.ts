import { ensureDashboard } from '#lab/dashboard/address.ts'
import { hostConfig, printNotice } from './shared.ts'

/**
 * Starts the dashboard; a failure is only a warning. The URL contains an access token, so it is printed only on a
 * terminal and never into a log.
 */
export async function announceDashboard(world: string, wanted: boolean): Promise<void> {
  if (!wanted) return
  try {
    const address = await ensureDashboard(world, hostConfig().environment)
    printNotice(
      `dashboard: ${process.stderr.isTTY ? address : `to get its URL, run ./firedrill status --dashboard --world ${world}`}`,
    )
  } catch (error) {
    printNotice(`could not start the dashboard: ${(error as Error).message}`)
  }
}
