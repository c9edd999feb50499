import { readFileSync } from 'node:fs'
import { dashboardAddress, urlOf } from '#dashboard/address.ts'
import { dashboardFile } from '#world/host/checkout.ts'

/** Returns the URL, including the token. @throws Error if the dashboard has not been started */
export function dashboardUrl(world: string): string {
  return urlOf(dashboardAddress.parse(JSON.parse(readFileSync(dashboardFile(world), 'utf8'))))
}
