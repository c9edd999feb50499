import { isRegion } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { Engine } from '#world/docker/docker-engine.ts'
import type { Target } from '#world/running-world.ts'
import { layoutOf, parseTarget, targetName, targetsOf } from '#world/docker/world-containers.ts'

/** Resolves a container name such as `postgres.a`. @throws EnvironmentError that lists the valid names */
export async function resolveContainerTarget({ docker }: Engine, world: string, name: string): Promise<Target> {
  const layout = await layoutOf(docker, world)
  const target = parseTarget(layout, name)
  if (target === null)
    throw new EnvironmentError(
      `unknown target ${JSON.stringify(name)}; use one of ${targetsOf(layout).map(targetName).join(', ')}`,
    )
  return target
}

/** Validates the value of `--to`. @throws EnvironmentError that lists the valid regions */
export async function resolveRegion({ docker }: Engine, world: string, name: string): Promise<Region> {
  const layout = await layoutOf(docker, world)
  if (isRegion(layout, name)) return name
  throw new EnvironmentError(`--to must be one of ${layout.regions.join(', ')}, not ${JSON.stringify(name)}`)
}
