// Images of earlier states of the code: removed once nobody can be using them. When an image was last used is known from its tags,
// which every `build`, `up`, `run` and `test` of any checkout puts on it again.
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { machineFolder, worldsFolder } from '../host/checkout.ts'
import { waitForLock } from '../host/process-lock.ts'
import { type ImageName, imageNames, worldImages } from './build-images.ts'

const keptContents = 3
/** The tags that `build` gives; any other is somebody's who wants to keep the image. */
const ownTag = /:(latest|content-[\da-f]+|[\da-f]{12})$/
/** Between the building of its images and the start of its containers an `up` needs minutes at most. */
const justUsedMs = 3_600_000
const forgottenMs = 7 * 24 * 3_600_000

/** One image of ours: `firedrill-<name>` with a tag `content-…`, and with no tag that somebody else has given it. */
export interface OwnImage {
  readonly name: ImageName
  readonly id: string
  readonly tags: readonly string[]
  readonly lastUsedMs: number
  readonly isInUse: boolean
}

/**
 * Those that are of none of the last three contents of their name, or were not used for a week; never one that is `present`, that
 * carries `latest`, that a container or a world has, or that was used within the hour.
 */
export function tooOld(images: readonly OwnImage[], present: ReadonlySet<string>, nowMs: number): readonly OwnImage[] {
  return imageNames.flatMap((name) =>
    images
      .filter((each) => each.name === name)
      .toSorted((left, right) => right.lastUsedMs - left.lastUsedMs)
      .filter((each, rank) => {
        const unusedMs = nowMs - each.lastUsedMs
        const isNeeded = present.has(each.id) || each.isInUse || each.tags.includes(`firedrill-${name}:latest`)
        return !isNeeded && unusedMs > justUsedMs && (rank >= keptContents || unusedMs > forgottenMs)
      }),
  )
}

/**
 * Removes what is too old, and tags of states of the code of which an image is missing.
 * @param present ids of the images of this state of the checkout
 * @param worlds the folder in which each world has one of its own
 * @returns how many images went
 */
export async function removeOldImages(
  docker: Dockerode,
  present: ReadonlySet<string>,
  nowMs: number,
  worlds = worldsFolder,
): Promise<number> {
  await using _lock = await waitForLock(join(machineFolder(), 'build.lock'), 'remove old images', () => {})
  const old = tooOld(await ownImages(docker, await statesOfWorlds(worlds)), present, nowMs)
  const stages = await oldStages(docker)
  if (old.length + stages.length === 0) return 0
  let count = 0
  // What is built on the runtime image goes before it.
  for (const { tags } of old.toReversed()) {
    let isGone = true
    // Docker refuses only the last tag of an image in use: it shall be the one by which `build` finds the image.
    for (const tag of tags.toSorted((left) => (left.includes(':content-') ? 1 : -1)))
      isGone &&= await untag(docker, tag)
    if (isGone) count += 1
  }
  for (const stage of stages) if (await untag(docker, stage)) count += 1
  for (const tag of await brokenStates(docker)) await untag(docker, tag)
  return count
}

async function ownImages(docker: Dockerode, states: ReadonlySet<string>): Promise<readonly OwnImage[]> {
  const [images, containers] = await Promise.all([docker.listImages(), docker.listContainers({ all: true })])
  const inContainers = new Set(containers.map((each) => each.ImageID))
  const own = images.flatMap(({ Id: id, RepoTags }) => {
    const tags = RepoTags ?? []
    const name = imageNames.find((each) => tags.some((tag) => tag.startsWith(`firedrill-${each}:content-`)))
    const isOurs = name !== undefined && tags.every((tag) => tag.startsWith(`firedrill-${name}:`) && ownTag.test(tag))
    const isOfWorld = tags.some((tag) => states.has(tag.slice(tag.indexOf(':') + 1)))
    return isOurs ? [{ name, id, tags, isInUse: inContainers.has(id) || isOfWorld }] : []
  })
  return Promise.all(own.map(async (each) => ({ ...each, lastUsedMs: await lastUsedMs(docker, each.id) })))
}

/** Tags of the images that this checkout's worlds were made with: their containers may be gone, and come back by `heal`. */
async function statesOfWorlds(folder: string): Promise<ReadonlySet<string>> {
  const worlds = await readdir(folder).catch(() => [])
  const variables = await Promise.all(
    worlds.map((world) => readFile(join(folder, world, '.env'), 'utf8').catch(() => '')),
  )
  return new Set(variables.flatMap((text) => /^FIREDRILL_TAG=(.+)$/m.exec(text)?.[1] ?? []))
}

async function lastUsedMs(docker: Dockerode, id: string): Promise<number> {
  const facts = await docker.getImage(id).inspect()
  const { LastTagTime } = (facts as { readonly Metadata?: { readonly LastTagTime?: string } }).Metadata ?? {}
  // Docker tells the year 1 of an image whose tags it did not see being given.
  return Math.max(Date.parse(facts.Created), LastTagTime === undefined ? 0 : Date.parse(LastTagTime))
}

/** Docker keeps compiler stages as untagged images. The latest stays as a build cache. */
async function oldStages(docker: Dockerode): Promise<readonly string[]> {
  const stages = await docker.listImages({ filters: { dangling: ['true'], label: ['firedrill.stage'] } })
  const newestFirst = stages.toSorted((left, right) => right.Created - left.Created)
  return newestFirst.slice(1).map((each) => each.Id)
}

/** Tags that all images of one state of the code share, where not all of these are there any more. */
async function brokenStates(docker: Dockerode): Promise<readonly string[]> {
  const tags = (await docker.listImages()).flatMap(({ RepoTags }) => RepoTags ?? [])
  const states = new Set(tags.flatMap((tag) => /^firedrill-[a-z]+:([0-9a-f]{12})$/.exec(tag)?.[1] ?? []))
  return [...states].flatMap((state) => {
    const isWhole = worldImages({ stores: { redis: [] } }).every((name) => tags.includes(`firedrill-${name}:${state}`))
    return isWhole ? [] : tags.filter((tag) => tag.startsWith('firedrill-') && tag.endsWith(`:${state}`))
  })
}

/** False if Docker refuses: a container has taken it in the meantime. */
async function untag(docker: Dockerode, tag: string): Promise<boolean> {
  try {
    await docker.getImage(tag).remove()
    return true
  } catch (error) {
    const { statusCode } = error as { statusCode?: number }
    if (statusCode !== 404 && statusCode !== 409) throw error
    return statusCode === 404
  }
}
