import type { Command } from 'commander'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { buildImages } from '#world/images/build-images.ts'
import { removeOldImages } from '#world/images/old-images.ts'
import { hostConfig, print, printNotice } from '../shared.ts'
import { shippedImages } from '../shipped-images.ts'

export function registerBuild(program: Command): void {
  program
    .command('build')
    .description('build missing images and remove outdated ones')
    .option('--backups', 'also build the object store, which backups require')
    .action(async (needs: { readonly backups?: true }) => {
      const config = hostConfig()
      const engine = await connectEngine(config, printNotice)
      const { tag, images } = await buildImages(engine, config, shippedImages(needs.backups === true))
      const built = images.filter((image) => image.built).length
      print(`${images.length} images, ${built} built now, tag ${tag}`)
      const removed = await removeOldImages(engine.docker, new Set(images.map(({ id }) => id)), Date.now())
      if (removed > 0) print(`removed ${removed} outdated images`)
    })
}
