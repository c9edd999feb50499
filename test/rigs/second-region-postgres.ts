import { join } from 'node:path'
import { checkout } from '#world/host/checkout.ts'
import { docker } from './run-program.ts'

/** Builds the Postgres of the example apps, and returns the image's name. */
export async function buildPostgresImage(): Promise<string> {
  const image = 'firedrill-test-postgres'
  const proxies = ['http_proxy', 'https_proxy', 'no_proxy'].map((name) => `--build-arg=${name}`)
  await docker('build', '--network=host', `--tag=${image}`, ...proxies, join(checkout, 'examples/apps/postgres'))
  return image
}
