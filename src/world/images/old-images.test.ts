// Tests image cleanup against an in-memory Docker.
import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import type Dockerode from 'dockerode'
import { imageNames, testbedImages } from './build-images.ts'
import { type FiredrillImage, removeOldImages, selectExpiredImages } from './old-images.ts'

// Use a private build lock, because real images may be building at the same time.
const locks = await mkdtemp(join(tmpdir(), 'firedrill-locks-'))
process.env['XDG_RUNTIME_DIR'] = locks
after(() => rm(locks, { recursive: true }))

const hourMs = 3_600_000
const nowMs = Date.parse('2026-11-23T12:00:00Z')

function image(name: FiredrillImage['name'], hoursAgo: number, changes: Partial<FiredrillImage> = {}): FiredrillImage {
  const id = `${name}-${hoursAgo}`
  const tags = [`firedrill-${name}:content-${hoursAgo}`]
  return { name, id, tags, lastUsedMs: nowMs - hoursAgo * hourMs, isInUse: false, ...changes }
}
const idsOf = (images: readonly FiredrillImage[], present: readonly string[] = []) =>
  selectExpiredImages(images, new Set(present), nowMs).map(({ id }) => id)

test('keeps the three latest versions of an image for a week, and others for an hour', () => {
  const nodes = [5, 3, 2, 4, 0.5].map((hours) => image('node', hours))
  assert.deepEqual(idsOf(nodes), ['node-4', 'node-5'])
  assert.deepEqual(idsOf([...nodes, image('redis', 100), image('redis', 200)]), ['node-4', 'node-5', 'redis-200'])
  assert.deepEqual(idsOf([0.1, 0.2, 0.3, 0.4, 0.5].map((hours) => image('node', hours))), [])
})

test('keeps current, in-use and latest images regardless of age', () => {
  const old = [1000, 1001, 1002, 1003, 1004, 1005].map((hours) => image('node', hours))
  const [first, second, third, ...rest] = old
  const retained = [
    { ...(first ?? assert.fail()), isInUse: true },
    { ...(second ?? assert.fail()), tags: ['firedrill-node:content-1001', 'firedrill-node:latest'] },
    third ?? assert.fail(),
  ]
  assert.deepEqual(idsOf([...retained, ...rest], ['node-1002']), ['node-1003', 'node-1004', 'node-1005'])
})

interface FakeImage {
  readonly id: string
  tags: string[]
  readonly usedAt: string
  /** Creation time in seconds. Set only for untagged build stages. */
  readonly madeAt?: number
}

/** Removing the last tag removes the image, unless a container uses it. */
function fakeDocker(images: FakeImage[], used: readonly string[]): Dockerode {
  const find = (reference: string) => images.find(({ id, tags }) => id === reference || tags.includes(reference))
  return {
    listImages: async (options?: { filters?: { label?: readonly string[] } }) =>
      options?.filters?.label?.includes('firedrill.stage') === true
        ? images.filter(({ madeAt }) => madeAt !== undefined).map(({ id, madeAt }) => ({ Id: id, Created: madeAt }))
        : images.filter(({ tags }) => tags.length > 0).map(({ id, tags }) => ({ Id: id, RepoTags: tags })),
    listContainers: async () => used.map((id) => ({ ImageID: id })),
    getImage: (reference: string) => ({
      inspect: async () => ({ Created: '2026-01-01T00:00:00Z', Metadata: { LastTagTime: find(reference)?.usedAt } }),
      remove: async () => {
        const found = find(reference)
        if (found === undefined) throw Object.assign(new Error('no such image'), { statusCode: 404 })
        if (used.includes(found.id)) throw Object.assign(new Error('in use'), { statusCode: 409 })
        if (found.id === reference) images.splice(images.indexOf(found), 1)
        found.tags = found.tags.filter((tag) => tag !== reference)
      },
    }),
  } as unknown as Dockerode
}

/** Images for one source version per entry in `hours`. Only `node` differs between versions. */
function states(...hours: readonly number[]): FakeImage[] {
  const state = (hour: number) => hour.toString(16).padStart(12, '0')
  const usedAt = (hour: number) => new Date(nowMs - hour * hourMs).toISOString()
  const shared = imageNames
    .filter((name) => !testbedImages.includes(name))
    .map((name) => ({
      id: name,
      tags: [`firedrill-${name}:content-1`, ...hours.map((hour) => `firedrill-${name}:${state(hour)}`)],
      usedAt: usedAt(Math.min(...hours)),
    }))
  const nodes = hours.map((hour) => ({
    id: `node-${hour}`,
    tags: [`firedrill-node:content-${hour}`, `firedrill-node:${state(hour)}`],
    usedAt: usedAt(hour),
  }))
  return [...shared, ...nodes]
}

test('removes an old image, and its version tag from the remaining images', async () => {
  const images = states(2, 3, 4, 5, 6)
  assert.equal(await removeOldImages(fakeDocker(images, []), new Set(), nowMs), 2)
  const left = images.flatMap(({ tags }) => tags)
  assert.deepEqual(
    left.filter((tag) => /[56]$/.test(tag)),
    [],
  )
  assert.equal(
    left.filter((tag) => tag.startsWith('firedrill-etcd:')).length,
    4,
    'one content tag and three version tags',
  )
})

for (const userTag of ['mine:kept', 'firedrill-node:incident-7'])
  test(`keeps an image that the user has tagged ${userTag}`, async () => {
    const images = states(2, 3, 4, 5)
    images.at(-1)?.tags.push(userTag)
    assert.equal(await removeOldImages(fakeDocker(images, []), new Set(), nowMs), 0)
  })

test('keeps the tags of a version that lacks only a parent image', async () => {
  const images = states(2, 3, 4, 5, 6)
  for (const stored of images) stored.tags = stored.tags.filter((tag) => tag !== 'firedrill-runtime:000000000002')
  await removeOldImages(fakeDocker(images, []), new Set(), nowMs)
  assert.ok(images.some(({ tags }) => tags.includes('firedrill-etcd:000000000002')))
})

test('keeps the images of a world without containers, because heal needs them', async (context) => {
  const worlds = await mkdtemp(join(tmpdir(), 'firedrill-worlds-'))
  context.after(() => rm(worlds, { recursive: true }))
  await mkdir(join(worlds, 'x'))
  await writeFile(join(worlds, 'x', 'docker-compose.yml'), "image: 'firedrill-services:000000000006'\n")
  const images = states(2, 3, 4, 5, 6)
  assert.equal(await removeOldImages(fakeDocker(images, []), new Set(), nowMs, worlds), 1)
  const left = images.flatMap(({ tags }) => tags)
  assert.equal(left.filter((tag) => tag.endsWith(':000000000006')).length, states(6).length)
  assert.equal(left.filter((tag) => tag.endsWith(':000000000005')).length, 0)
})

test('keeps an image that a container starts using during the cleanup', async () => {
  const images = states(2, 3, 4, 5)
  const docker = fakeDocker(images, ['node-5'])
  docker.listContainers = async () => []
  assert.equal(await removeOldImages(docker, new Set(), nowMs), 0)
})

test('keeps the latest untagged build stage', async () => {
  const stages = [2, 3, 1].map((madeAt) => ({ id: `stage-${madeAt}`, tags: [], usedAt: '', madeAt }))
  assert.equal(await removeOldImages(fakeDocker(stages, ['stage-1']), new Set(), nowMs), 1)
  assert.deepEqual(
    stages.map(({ id }) => id),
    ['stage-3', 'stage-1'],
    'one is in a container',
  )
})
