import { globSync, readFileSync } from 'node:fs'

/** The real disks that are attached on this machine, from the names that src/containers/disks/firedrill-disks gives their images. */
export function listLoopDevices(): readonly Readonly<{ device: string; world: string; isDeleted: boolean }>[] {
  return globSync('/sys/block/loop*').flatMap((path) => {
    try {
      const image = readFileSync(`${path}/loop/backing_file`, 'utf8')
      const world = /\/firedrill-disks\.([\w-]+)\./.exec(image)?.[1]
      if (world === undefined) return []
      return { device: `/dev/${path.split('/')[3]}`, world, isDeleted: image.includes('(deleted)') }
    } catch {
      // The device is not attached.
      return []
    }
  })
}
