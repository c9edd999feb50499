// Inspects the variant of an image that runs on a platform such as `linux/amd64`.
import type Dockerode from 'dockerode'
import { ignoreStatus } from '../docker/docker-client.ts'

/** Docker's names for the architectures that users also write as `uname -m` prints them. */
const architectures: Readonly<Record<string, string>> = {
  x86_64: 'amd64',
  'x86-64': 'amd64',
  aarch64: 'arm64',
  armhf: 'arm',
  i386: '386',
}

/** Docker accepts a platform without its system or its architecture. Undefined in the latter case. */
function parsePlatform(text: string) {
  const parts = text.toLowerCase().split('/')
  const [os, architecture, variant] = parts.length === 1 && parts[0] !== 'linux' ? ['linux', ...parts] : parts
  if (architecture === undefined) return undefined
  return { os, architecture: architectures[architecture] ?? architecture, variant }
}

/**
 * With the containerd image store, one name can have several variants, and a request without a platform may describe a
 * foreign one as empty. Dockerode's `inspect` sends no parameters.
 */
function requestVariant(docker: Dockerode, reference: string, platform: object): Promise<Dockerode.ImageInspectInfo> {
  const request = {
    path: `/images/${reference}/json?`,
    method: 'GET',
    options: { platform: JSON.stringify(platform) },
    statusCodes: { 200: true, 404: 'no such image', 500: 'server error' },
  }
  return new Promise((resolve, reject) => {
    docker.modem.dial(request, (error, image) => (error ? reject(error) : resolve(image as Dockerode.ImageInspectInfo)))
  })
}

/**
 * Returns null if the image is missing, or exists only for other platforms.
 * @param platform undefined for whichever variant Docker would run
 */
export async function inspectVariant(
  docker: Dockerode,
  reference: string,
  platform: string | undefined,
): Promise<Dockerode.ImageInspectInfo | null> {
  const wanted = platform === undefined ? undefined : parsePlatform(platform)
  if (wanted === undefined) return docker.getImage(reference).inspect().catch(ignoreStatus(404))
  const image = await requestVariant(docker, reference, wanted).catch(ignoreStatus(404))
  // An engine before version 28.1 ignores the parameter.
  const isForeign = Boolean(image?.Architecture) && image?.Architecture !== wanted.architecture
  return isForeign ? null : image
}
