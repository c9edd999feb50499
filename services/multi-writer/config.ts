import type { Region } from '#schema/topology/sites.ts'
import { loadTestbedConfig, ownSite, type TestbedConfig } from '#util/config.ts'
import type { MultiWriterTopology } from '#services/shared/multi-writer/topology.ts'

/** Loads the configuration of a process in a region of the multi-writer stack. @throws Error if a variable is invalid */
export function loadMultiWriterConfig(): TestbedConfig & Readonly<{ topology: MultiWriterTopology; site: Region }> {
  const { topology, ...config } = loadTestbedConfig()
  return { ...config, topology: topology as MultiWriterTopology, site: ownSite(topology.regions) }
}
