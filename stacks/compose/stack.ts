// The compose stack: whatever a user's compose file runs, spread over regions by a topology file.
import type { DataSetAdapter, Stack } from '#harness/stack.ts'
import { ports } from '#protocol/sites.ts'
import { topologyDifferences } from '#world/topology-difference.ts'
import { loadDefinition } from './definition.ts'
import { readFinalKeys } from '#harness/drill/final-keys.ts'
import { type ComposeWorld, findHealthProblems, readMembers } from './health.ts'
import { displayPath, reject } from './source-file.ts'
import { verifyWorkload, waitUntilReady } from './startup.ts'
import { composeServices, type ComposeTopology, membersOf } from './topology.ts'

function adapterFor(world: ComposeWorld): DataSetAdapter {
  const { topology } = world
  const probing = topology.roleProbe === 'client' ? topology.regions : []
  return {
    name: 'database',
    topology,
    clientPort: ports.control,
    eventSources: probing.map((region) => ({ host: `client.${region}`, port: ports.control, isRequired: false })),
    async problems() {
      const problems = await findHealthProblems(world)
      // Without a built-in role probe, only a write shows that a member has rejoined.
      const needsWrite = problems.length === 0 && topology.roleProbe !== 'client'
      return (needsWrite ? await verifyWorkload(world, { withSetup: false }) : problems).map(({ message }) => message)
    },
    roles: async () => ({ members: await readMembers(world) }),
    beginDrill: () => Promise.resolve((context) => readFinalKeys(world, 'client', context)),
  }
}

function summarize(topology: ComposeTopology): string {
  const members = membersOf(topology).map(({ service }) => service)
  const outside = topology.instances.flatMap(({ site, role, service }) => (site || role === 'job' ? [] : service))
  const caveat = outside.length === 0 ? '' : `; traffic through ${outside.join(', ')} bypasses the WAN`
  return `${topology.label}, ${topology.driver} driver, members ${members.join(', ')}${caveat}`
}

export const composeStack: Stack<ComposeTopology> = {
  topologyFile: { key: 'compose', load: async (path) => (await loadDefinition(path)).topology },
  deployment: {
    name: 'compose',
    services: composeServices,
    images: () => ['node', 'pod'],
    async prepare(topology, context) {
      const definition = await loadDefinition(topology.file)
      // The topology may have been inherited from a running world.
      if (topologyDifferences(definition.topology, topology).length > 0)
        reject(
          definition.file,
          [],
          `the file has changed since the world was created. Add --topology ${displayPath(topology.file)} --recreate.`,
        )
      // The watchdog and most commands do not need the build tools.
      const { prepareStack } = await import('./prepare.ts')
      return prepareStack(definition, context)
    },
    waitUntilReady: async (world, options) => waitUntilReady(world, await loadDefinition(world.topology.file), options),
    commandOptions: ({ file }) => ['--topology', displayPath(file)],
  },
  describe: (topology) => ({
    label: topology.label,
    summary: summarize(topology),
    stores: [{ name: 'database', label: 'Database' }],
    workloads: topology.workloads,
    consistencyLevels: topology.consistencyLevels,
    hasPrimary: topology.roleProbe !== 'none',
    hasEpochs: false,
    commands: [],
    defaults: topology.defaults,
  }),
  dataSets: (world) => [adapterFor(world)],
}
