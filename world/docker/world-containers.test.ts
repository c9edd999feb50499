import assert from 'node:assert/strict'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import {
  listContainers,
  listWorlds,
  readInventory,
  serviceLabel,
  siteLabel,
  targetName,
  worldLabel,
} from './world-containers.ts'

const container = (service: string, site: string | null, Image = 'firedrill-node:0123456789ab') => ({
  Id: service,
  Names: [`/${service}`],
  Image,
  ImageID: 'image',
  State: 'running',
  Labels: { [worldLabel]: 'x', [serviceLabel]: service, ...(site === null ? {} : { [siteLabel]: site }) },
})

/**
 * @param copies ids of images that have the label of a world
 * @param environment of every container
 */
function dockerWith(
  containers: readonly ReturnType<typeof container>[],
  copies: readonly string[] = [],
  environment: readonly string[] = [],
): Dockerode {
  return {
    listContainers: async () => containers,
    getContainer: () => ({ inspect: async () => ({ Config: { Env: environment } }) }),
    listImages: async () => copies.map((Id) => ({ Id })),
    listNetworks: async () => [],
    listVolumes: async () => ({ Volumes: [] }),
  } as unknown as Dockerode
}

test('ignores containers with unknown labels, which could be file paths', async () => {
  const docker = dockerWith([
    container('app', 'a'),
    container('wan', null),
    container('../../../../var/log/auth', null),
    container('app', '../b'),
  ])
  assert.deepEqual((await listContainers(docker, 'x')).map(targetName), ['wan', 'app.a'])
})

test("the world's topology determines which containers belong to it", async () => {
  const containers = [container('glb', 'ap'), container('app', 'c'), container('app', 'b'), container('wan', null)]
  const environment = ['FIREDRILL_COMMIT=quorum', 'FIREDRILL_REGIONS=a,b', 'FIREDRILL_AREAS=na:a,eu:b,ap:b']
  const { containers: listed, topology } = await readInventory(dockerWith(containers, [], environment), 'x')
  assert.deepEqual(listed.map(targetName), ['wan', 'app.b', 'glb.ap'])
  assert.deepEqual(topology?.regions, ['a', 'b'])
})

test('ignores containers started from a docker commit copy', async () => {
  for (const name of ['crash-of:monday', 'firedrill-evidence', 'firedrill-postgres:incident-7']) {
    const copy = container('postgres', 'a', name)
    assert.deepEqual(await listContainers(dockerWith([copy]), 'x'), [], name)
    assert.deepEqual(await listWorlds(dockerWith([copy])), [], name)
  }
})

test('the app may use any image except a docker commit copy', async () => {
  const own = container('app', 'a', 'my-app')
  assert.deepEqual((await listContainers(dockerWith([own]), 'x')).map(targetName), ['app.a'])
  assert.deepEqual(await listContainers(dockerWith([own], ['image']), 'x'), [])
})

test('an untagged image counts as a copy only if it has a world label', async () => {
  const nameless = container('app', 'a', `sha256:${'0a'.repeat(32)}`)
  assert.deepEqual(await listWorlds(dockerWith([nameless])), ['x'])
  assert.deepEqual(await listWorlds(dockerWith([nameless], ['image'])), [])
  assert.deepEqual(await listContainers(dockerWith([nameless], ['image']), 'x'), [])
})
