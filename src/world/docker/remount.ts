// Gives a temporary container the volumes of another one, which may have no shell and need not run.
import { posix } from 'node:path'
import type Dockerode from 'dockerode'
import { roleLabel } from '#schema/world/labels.ts'
import { EnvironmentError } from '#util/errors.ts'
import { creationIdLabel, worldLabel } from './world-containers.ts'

/**
 * Returns the settings that mount the volume containing `path` at `target` in another container, and the path of the
 * folder in that container.
 * @throws EnvironmentError
 */
export async function remount({ docker, id }: FolderOwner, path: string, target: string) {
  const { Name, Mounts, HostConfig } = await docker.getContainer(id).inspect()
  const covering = Mounts.filter(
    ({ Destination, Type }) => Type !== 'tmpfs' && `${path}/`.startsWith(`${Destination}/`),
  )
  const [own] = covering.toSorted((left, right) => right.Destination.length - left.Destination.length)
  if (own === undefined) throw new EnvironmentError(`${path} of ${Name.slice(1)} is not in a volume. Mount one there`)
  // Prefer the mount as it was requested, because only that includes a volume's subpath.
  const stated = HostConfig.Mounts?.find(({ Target }) => Target === own.Destination)
  const mount = stated ?? { Type: own.Type as Dockerode.MountType, Source: own.Name ?? own.Source }
  return { mount: { ...mount, Target: target }, folder: posix.join(target, posix.relative(own.Destination, path)) }
}

export interface FolderOwner {
  readonly docker: Dockerode
  readonly id: string
}

/** Starts an idle container in the owner's world, which `cleanup` removes. */
export async function startIdleContainer(
  cleanup: AsyncDisposableStack,
  { docker, id }: FolderOwner,
  image: string,
  volumes: Pick<Dockerode.HostConfig, 'Mounts' | 'Binds'>,
): Promise<Dockerode.Container> {
  const { Labels } = (await docker.getContainer(id).inspect()).Config
  const container = await docker.createContainer({
    Image: image,
    Entrypoint: ['sleep', 'infinity'],
    User: 'root',
    Healthcheck: { Test: ['NONE'] },
    Labels: { [worldLabel]: Labels[worldLabel]!, [creationIdLabel]: Labels[creationIdLabel]!, [roleLabel]: 'job' },
    NetworkDisabled: true,
    HostConfig: { ...volumes, NetworkMode: 'none', SecurityOpt: ['label=disable'] },
  })
  cleanup.defer(() => container.remove({ force: true, v: true }))
  await container.start()
  return container
}
