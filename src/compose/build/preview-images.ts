// The images of a compose file that is only printed, for which nothing may be built or pulled.
import type { PrepareContext } from '#world/deployment.ts'
import type { Definition } from '../load/definition.ts'
import { type Image, type Images, obtainImages } from './images.ts'

class ImageMissing extends Error {}

/** Returns undefined if an image would have to be built or pulled. */
export async function findCurrentImages(definition: Definition, context: PrepareContext): Promise<Images | undefined> {
  const refuse = (): Promise<never> => Promise.reject(new ImageMissing())
  try {
    return await obtainImages(definition, { ...context, step: refuse, runCompose: refuse })
  } catch (error) {
    if (error instanceof ImageMissing) return undefined
    throw error
  }
}

/** Describes the images by their names alone. */
export function uninspectedImages({ outline, settings: { workload } }: Definition): Images {
  const imageOf = (name: string, image?: string): Image => ({
    reference: image ?? `firedrill-build/stack:${name}`,
    volumes: [],
    contents: '',
  })
  const services = Object.fromEntries(
    Object.entries(outline.project.services).map(([name, { image }]) => [name, imageOf(name, image)]),
  )
  if (typeof workload !== 'object' || !('command' in workload)) return { services }
  const driver = workload.service === undefined ? imageOf('driver', workload.image) : services[workload.service]
  return { services, driver }
}
