// Modules that only `up` and `heal` need are imported on demand, to keep the watchdog small.
import type Dockerode from 'dockerode'
import { sitesOf } from '#protocol/layout.ts'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { memoize } from '#runtime/memoize.ts'
import type { Deployment, PreparedStack } from '#world/deployment.ts'
import { findImageLabelProblem } from '#protocol/labels.ts'
import { withSteering } from '#world/docker/site-containers.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { imageId } from '#world/images/base.ts'
import { readDormantTargets } from '../control/sizes.ts'
import { imageOf, referenceEntries } from './compose-entries.ts'
import { referenceServices } from './services.ts'
import { settingsOf } from './settings.ts'

/** Returns an empty string for the built-in app. */
async function appImageId({ app }: ReferenceTopology, docker: Dockerode): Promise<string> {
  if (app === null) return ''
  const id = await imageId(docker, app)
  if (id === null)
    throw new EnvironmentError(`the app image ${app} does not exist; build it: docker build --tag ${app} FOLDER`)
  const problem = findImageLabelProblem(app, (await docker.getImage(app).inspect()).Config)
  if (problem !== null) throw new EnvironmentError(problem)
  return id
}

/** Needs no Docker. */
export function preparedReference(topology: ReferenceTopology, fingerprint = ''): PreparedStack {
  return {
    fingerprint,
    fingerprintOf: `the image ${topology.app}`,
    secrets: [],
    networkCount: sitesOf(topology).length,
    composeFile: (allocation) => referenceEntries(topology, allocation),
  }
}

const services = memoize((topology: ReferenceTopology) => withSteering(topology, referenceServices(topology)))

export const referenceDeployment: Deployment<ReferenceTopology> = {
  name: 'reference',
  services,
  images: (topology) => [
    ...new Set(services(topology).map((each) => ('image' in each ? each.image : imageOf(each.service)))),
  ],
  precheck: appImageId,
  prepare: async (topology, { engine }) => preparedReference(topology, await appImageId(topology, engine.docker)),
  waitUntilReady: async (world, options) => (await import('./ready.ts')).waitUntilReady(world, options),
  commandOptions: (topology) => settingsOf(topology).flatMap((setting) => ['--set', setting]),
  dormant: readDormantTargets,
  // Containers use 1.3 GiB with three regions, 1.9 GiB with a second data set and 2.6 GiB with five regions. The result
  // allows for machines of nominally 3 or 4 GiB reporting slightly less.
  memoryGiB: ({ regions, 'more-data-sets': more }) => 1.35 + (0.45 + 0.2 * Object.keys(more).length) * regions.length,
  tmpfsBytes: ({ regions, disk }) => regions.length * (disk ?? 0),
  countRecords: async (world) => (await import('./count-orders.ts')).countOrders(world),
}
