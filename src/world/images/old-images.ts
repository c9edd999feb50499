// Removes unused images of earlier source versions. Every `up`, `run` and `test` retags the images that it
// needs, so an image's last tag time is the time of its last use.
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { machineFolder, worldsFolder } from '../host/checkout.ts'
import { waitForLock } from '../host/process-lock.ts'
import { imageNames, testbedImages } from './build-images.ts'
import { ignoreStatus } from '../docker/docker-client.ts'
import type Dockerode from 'dockerode'

/** When a stack's own images are sent to a remote host, they are tagged there as `firedrill-sent`. */
export const sentImageName = 'sent'
const managedNames = [...imageNames, sentImageName]
const retainedVersions = 3
/** Tags that a build creates. An image with any other tag was tagged by the user and is kept. */
const ownTag = /:(latest|content-[\da-f]+|[\da-f]{12})$/
/** Protects images between their build and the start of their containers, which takes minutes at most. */
const justUsedMs = 3_600_000
const forgottenMs = 7 * 24 * 3_600_000

/** A `firedrill-<name>` image with a `content-…` tag and no user-defined tag. */
export interface FiredrillImage {
  readonly name: string
  readonly id: string
  readonly tags: readonly string[]
  readonly lastUsedMs: number
  readonly isInUse: boolean
}

/**
 * Selects images that are not among the three most recently used of their name, or were unused for a week. Always keeps
 * images that are in `present`, tagged `latest`, in use, or used within the last hour.
 */
export function selectExpiredImages(
  images: readonly FiredrillImage[],
  present: ReadonlySet<string>,
  nowMs: number,
): readonly FiredrillImage[] {
  return managedNames.flatMap((name) =>
    images
      .filter((image) => image.name === name)
      .toSorted((left, right) => right.lastUsedMs - left.lastUsedMs)
      .filter((image, rank) => {
        const unusedMs = nowMs - image.lastUsedMs
        const isNeeded = present.has(image.id) || image.isInUse || image.tags.includes(`firedrill-${name}:latest`)
        return !isNeeded && unusedMs > justUsedMs && (rank >= retainedVersions || unusedMs > forgottenMs)
      }),
  )
}

/**
 * Removes expired images, and the tags of source versions whose set of images is incomplete.
 * @param present IDs of the images for the current sources
 * @param worlds parent of the per-world state folders
 * @returns the number of images removed
 */
export async function removeOldImages(
  docker: Dockerode,
  present: ReadonlySet<string>,
  nowMs: number,
  worlds = worldsFolder,
): Promise<number> {
  await using _lock = await waitForLock(join(machineFolder(), 'build.lock'), 'remove old images', () => {})
  const old = selectExpiredImages(await ownImages(docker, await statesOfWorlds(worlds)), present, nowMs)
  const stages = await oldStages(docker)
  if (old.length + stages.length === 0) return 0
  let count = 0
  // Remove child images before their parents.
  for (const { tags } of old.toReversed()) {
    let isGone = true
    // Docker refuses to remove the last tag of an image in use. Leave the content tag, which a build needs, until last.
    for (const tag of tags.toSorted((left) => (left.includes(':content-') ? 1 : -1)))
      isGone &&= await untag(docker, tag)
    if (isGone) count += 1
  }
  for (const stage of stages) if (await untag(docker, stage)) count += 1
  for (const tag of await brokenStates(docker)) await untag(docker, tag)
  return count
}

async function ownImages(docker: Dockerode, states: ReadonlySet<string>): Promise<readonly FiredrillImage[]> {
  const [images, containers] = await Promise.all([docker.listImages(), docker.listContainers({ all: true })])
  const inContainers = new Set(containers.map((container) => container.ImageID))
  const own = images.flatMap(({ Id: id, RepoTags }) => {
    const tags = RepoTags ?? []
    const name = managedNames.find((managed) => tags.some((tag) => tag.startsWith(`firedrill-${managed}:content-`)))
    const isOurs = name !== undefined && tags.every((tag) => tag.startsWith(`firedrill-${name}:`) && ownTag.test(tag))
    const isOfWorld = tags.some((tag) => states.has(tag.slice(tag.indexOf(':') + 1)))
    return isOurs ? [{ name, id, tags, isInUse: inContainers.has(id) || isOfWorld }] : []
  })
  return Promise.all(own.map(async (image) => ({ ...image, lastUsedMs: await lastUsedMs(docker, image.id) })))
}

/** Image tags of existing worlds. `heal` needs these images to recreate missing containers. */
async function statesOfWorlds(folder: string): Promise<ReadonlySet<string>> {
  const worlds = await readdir(folder).catch(() => [])
  const files = await Promise.all(
    worlds.map((world) => readFile(join(folder, world, 'docker-compose.yml'), 'utf8').catch(() => '')),
  )
  return new Set(files.flatMap((text) => /firedrill-[a-z-]+:([\da-f]{12})/.exec(text)?.[1] ?? []))
}

async function lastUsedMs(docker: Dockerode, id: string): Promise<number> {
  const facts = await docker.getImage(id).inspect()
  const { LastTagTime } = (facts as { readonly Metadata?: { readonly LastTagTime?: string } }).Metadata ?? {}
  // Docker reports year 1 for an image that was never tagged locally.
  return Math.max(Date.parse(facts.Created), LastTagTime === undefined ? 0 : Date.parse(LastTagTime))
}

/** The compiler stages to remove. Docker keeps them as untagged images, and the latest stays as a build cache. */
async function oldStages(docker: Dockerode): Promise<readonly string[]> {
  const stages = await docker.listImages({ filters: { dangling: ['true'], label: ['firedrill.stage'] } })
  const newestFirst = stages.toSorted((left, right) => right.Created - left.Created)
  return newestFirst.slice(1).map((image) => image.Id)
}

/** Returns the tags of source versions that have no image with the testbed, which every world needs. */
async function brokenStates(docker: Dockerode): Promise<readonly string[]> {
  const tags = (await docker.listImages()).flatMap(({ RepoTags }) => RepoTags ?? [])
  const states = new Set(tags.flatMap((tag) => /^firedrill-[a-z-]+:([0-9a-f]{12})$/.exec(tag)?.[1] ?? []))
  return [...states]
    .filter((state) => !testbedImages.some((name) => tags.includes(`firedrill-${name}:${state}`)))
    .flatMap((state) => tags.filter((tag) => /^firedrill-[a-z-]+:/.test(tag) && tag.endsWith(`:${state}`)))
}

/** Returns false if a container has started using the image. */
async function untag(docker: Dockerode, tag: string): Promise<boolean> {
  const removal = docker.getImage(tag).remove().catch(ignoreStatus(404))
  return (await removal.then(() => true, ignoreStatus(409))) ?? false
}
