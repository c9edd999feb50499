import { loadHostConfig } from '#util/config.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'

/** Calls `openWorldOn` with the configured Docker endpoint. */
export async function openWorld(name: string): Promise<DockerWorld> {
  return openWorldOn((await requireEngine(loadHostConfig())).docker, name)
}
