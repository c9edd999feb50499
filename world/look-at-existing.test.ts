// What there is of a world, played against a Docker in memory.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type Dockerode from 'dockerode'
import { topology as topologyShape } from '#protocol/topology.ts'
import { lookAtExisting, mostOrders } from './look-at-existing.ts'
import { worldVariables } from './topology-environment.ts'
import { serviceLabel, siteLabel, targetsOf } from './docker/world-containers.ts'

const topology = topologyShape.parse({})
const targets = targetsOf(topology)
const variables = Object.entries(
  worldVariables({
    world: 'x',
    made: 'x',
    topology,
    prefixes: ['1.2.3'],
    tag: 't',
    port: null,
    publishOn: '127.0.0.1',
  }),
).map(([name, value]) => `${name}=${value}`)

/** Containers that have all ended; nothing can be asked of them. */
function dockerWith(count: number, environment: readonly string[], appImage = 'image'): Dockerode {
  const containers = targets.slice(0, count).map(({ site, service }, index) => ({
    Id: `${index}`,
    Names: [`/${service}-${site}`],
    Image: `firedrill-${service}:latest`,
    ImageID: service === 'app' ? appImage : 'image',
    State: 'exited',
    Labels: { [serviceLabel]: service, ...(site === null ? {} : { [siteLabel]: site }) },
  }))
  return {
    listContainers: async () => containers,
    listVolumes: async () => ({ Volumes: Array.from({ length: 14 }, () => ({})) }),
    getImage: () => ({ inspect: async () => ({ Id: 'own, as last built' }) }),
    getContainer: () => ({ inspect: async () => ({ Config: { Env: environment } }) }),
  } as unknown as Dockerode
}

const images = (id: string) => ({ images: [{ id }] }) as never

test('a world whose containers have all ended is seen as that, with an unknown number of orders and faults', async () => {
  const seen = await lookAtExisting(dockerWith(targets.length, variables), 'x', topology, images('image'))
  assert.deepEqual(
    { ...seen, ended: seen.ended.length },
    {
      name: 'x',
      containers: targets.length,
      volumes: 14,
      absent: [],
      ended: targets.length,
      paused: [],
      difference: null,
      recreate: './firedrill up --recreate --world x',
      faults: null,
      orders: null,
    },
  )
})

test('what Docker has not, and how a world differs, is told by name', async () => {
  const less = await lookAtExisting(dockerWith(targets.length - 1, variables), 'x', topology, null)
  assert.deepEqual(less.absent.length, 1)
  const whole = dockerWith(targets.length, variables)
  const other = await lookAtExisting(whole, 'x', topologyShape.parse({ commit: 'async', home: 'b' }), null)
  assert.match(other.difference ?? '', /commit quorum -> async/)
  assert.match(other.difference ?? '', /home a -> b/)
  assert.equal(other.recreate, './firedrill up --recreate --world x --set commit=async --set home=b')
  const older = await lookAtExisting(whole, 'x', topology, images('newer'))
  assert.equal(older.difference, 'its images are older than this checkout')
})

test('a world with an app of your own is as wanted until that image is built again', async () => {
  const differenceTo = async (app: string | null, running: string): Promise<string | null> => {
    const docker = dockerWith(targets.length, [...variables, 'FIREDRILL_APP=mine'], running)
    return (await lookAtExisting(docker, 'x', topologyShape.parse({ app }), images('image'))).difference
  }
  assert.equal(await differenceTo('mine', 'own, as last built'), null)
  assert.equal(await differenceTo('mine', 'own, as built before'), 'the image mine has changed')
  assert.match((await differenceTo(null, 'own, as last built')) ?? '', /^app mine -> /)
})

test('a world of another version is told as that', async () => {
  const strange = dockerWith(targets.length, ['FIREDRILL_HOME=moon'])
  const seen = await lookAtExisting(strange, 'x', topology, null)
  assert.equal(seen.difference, 'another version of firedrill made it')
})

test('a world that may have lost disks may have had any number of orders', () => {
  assert.equal(mostOrders([0, 0, 0], false), null)
})

test('a world has no orders only if every Postgres says so: one may be new, and the others not up', () => {
  assert.equal(mostOrders([0, 0, 0], true), 0)
  assert.equal(mostOrders([null, 0, null], true), null)
  assert.equal(mostOrders([null, 7, 0], false), 7)
})
