// The backup of a team that has stated none: a dump of each database. Pure.
import { databaseOf } from '#databases/registry.ts'
import { scriptOf } from '#databases/replication.ts'
import { execSpec } from '#schema/runbook/custom-steps.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import { dumpFile, dumpFolder, homeNameOf } from '../generation/generate.ts'
import type { SecondRegion } from '../topology.ts'

/** The same time as the scripts allow a server. */
export const scriptWithin = '10m'

/** The steps as a plan's file has them. */
export function writeDumpSteps({ pattern, logins }: SecondRegion) {
  return Object.entries(pattern === 'backup' ? logins : {}).map(([store, login]) => {
    const next = `${dumpFolder}/next.sql`
    const dump = databaseOf(login.scheme).replication!.dumps!.script({ ...login, host: homeNameOf(store) }, next)
    const command = scriptOf(dump.replace(`${scriptOf()}\n`, ''), `mv ${next} ${dumpFile}`)
    return { name: `Dump ${store}`, exec: { in: store, command, within: scriptWithin } }
  })
}

export function listDumpSteps(secondRegion: SecondRegion): readonly SingleStep[] {
  return writeDumpSteps(secondRegion).map(({ name, exec }) => ({ name, exec: execSpec.parse(exec) }))
}
