// Gives a team's scripts on the host their variables: one region as a Compose project, and a folder for the backups.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import type { ComposeWorld } from '#compose/health.ts'
import type { Definition } from '#compose/load/definition.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'
import type { Region } from '#schema/topology/sites.ts'
import { EnvironmentError } from '#util/errors.ts'
import type { ProjectMember } from '#world/running-world.ts'
import { regionA, regionB } from '../topology.ts'

export const backupsVariable = 'FIREDRILL_BACKUPS'

export interface HostScripts {
  readonly folder: string
  variablesIn(region: Region): Readonly<Record<string, string>>
}

export function hasHostScripts({ backup, failover = [] }: Runbook): boolean {
  return backup !== undefined && [...backup, ...failover].some(({ exec }) => exec && exec.in === undefined)
}

function membersIn({ topology, outline }: Definition, region: Region): readonly ProjectMember[] {
  const own = topology.instances.filter(({ site, isGenerated }) => site === region && !isGenerated)
  return own.map((target) => {
    const { replica, source, duplicateOf: service = source } = target
    const generated = ['-', '_'].map((separator) => [outline.project.name, service, replica].join(separator))
    const stated = outline.services.get(service)!.container_name
    return { target, service, replica, names: stated === undefined ? generated : [stated] }
  })
}

/** @throws EnvironmentError if a script could reach the user's real data */
export async function prepareHostScripts(
  world: ComposeWorld,
  definition: Definition,
  cleanup: AsyncDisposableStack,
): Promise<HostScripts> {
  const { name = '' } = definition.outline.project
  if (await world.isProjectRunning(name))
    throw new EnvironmentError(
      `your project ${name} is running on this Docker engine, and a restore script on the host could overwrite its data. Stop it first, or give each step of the plan an "in"`,
    )
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-backups-'))
  cleanup.defer(() => rm(folder, { recursive: true, force: true }))
  const shared = { [backupsVariable]: folder, COMPOSE_FILE: definition.settings.compose.join(delimiter) }
  const inA = cleanup.use(await world.showAsProject(membersIn(definition, regionA))).variables
  const inB = cleanup.use(await world.showAsProject(membersIn(definition, regionB))).variables
  return { folder, variablesIn: (region) => ({ ...shared, ...(region === regionA ? inA : inB) }) }
}
