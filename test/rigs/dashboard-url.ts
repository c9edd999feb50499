// Where the dashboard of a world is.
import { readFileSync } from 'node:fs'
import { dashboardAddress, urlOf } from '#observe/dashboard/address.ts'
import { dashboardFile } from '#world/host/world-files.ts'

/** With its token. @throws Error if no command has started it */
export function dashboardUrl(world: string): string {
  return urlOf(dashboardAddress.parse(JSON.parse(readFileSync(dashboardFile(world), 'utf8'))))
}
