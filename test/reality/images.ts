import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { hostConfig, printNotice } from '#cli/shared.ts'
import type { ImageName } from '#test/rigs/rig.ts'
import { runProcess } from '#util/child-process.ts'
import { connectEngine } from '#world/docker/docker-engine.ts'
import { checkout } from '#world/host/checkout.ts'
import { buildImages } from '#world/images/build-images.ts'

let parents: Promise<unknown> | undefined

export async function buildImage(
  name: string,
  folder: string,
  buildArguments: readonly string[] = [],
  dockerfile = resolve(checkout, folder, 'Dockerfile'),
): Promise<ImageName> {
  parents ??= buildImages(await connectEngine(hostConfig(), printNotice), hostConfig(), [
    'downloader',
    'runtime',
    'redis',
  ])
  await parents
  const options = ['http_proxy', 'https_proxy', 'no_proxy', ...buildArguments].map((text) => `--build-arg=${text}`)
  const { exitCode, stdout, stderr } = await runProcess([
    'docker',
    'build',
    '--network=host',
    `--tag=firedrill-test-${name}`,
    `--file=${dockerfile}`,
    ...options,
    resolve(checkout, folder),
  ])
  assert.equal(exitCode, 0, stdout + stderr)
  return `test-${name}`
}
