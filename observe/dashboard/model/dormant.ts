import type { RegionState } from './state.ts'

/** Whether the region's Postgres is dormant, so that the region stores only backups. */
export function isCold({ containers }: RegionState): boolean {
  return containers.some(({ service, state }) => service === 'postgres' && state === 'dormant')
}
