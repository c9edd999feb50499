// What a region has stopped on purpose.
import type { RegionState } from './state.ts'

/** Its Postgres is dormant: it holds backups only. */
export function isCold({ containers }: RegionState): boolean {
  return containers.some(({ service, state }) => service === 'postgres' && state === 'dormant')
}
