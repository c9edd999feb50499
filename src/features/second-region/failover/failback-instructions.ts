// Describes the stages of the operator's failback for a person with a shell. Pure.
import type { ComposeTopology } from '#compose/topology.ts'
import { databaseOf } from '#databases/registry.ts'
import type { Region } from '#schema/topology/sites.ts'
import { formatList } from '#schema/values.ts'
import { homeNameOf } from '../generation/generate.ts'
import type { FailbackStage } from '../operator/failback.ts'
import type { RegionResults } from '../results.ts'
import { regionA, regionB, twinOf } from '../topology.ts'
import { checkCommand, formatCheck, type PageStep, trafficWithin, withPrefix } from './shell.ts'

interface Rehearsal {
  readonly world: string
  readonly topology: ComposeTopology
  readonly instructions: NonNullable<RegionResults['instructions']>
}

/** The names under which the data of region a is saved on the person's machine. */
export const savedDumpOf = (store: string): string => `${store}-${regionA}.dump`
export const savedFilesOf = (service: string, index: number): string => `${service}-${regionA}-files-${index + 1}`

export function describeServingCheck(world: string, { entryPoints }: ComposeTopology, region: Region): string {
  const address = entryPoints ? `\`http://${entryPoints.hosts[regionA]}:${entryPoints.port}\`` : 'the app'
  return formatCheck(
    `The users reach region ${region}, and the workload's request to ${address} succeeds for them.`,
    checkCommand(world, 'serving', [region], trafficWithin),
  )
}

const stageCommand = (world: string, stage: FailbackStage): string =>
  `firedrill region failback ${stage} --world ${world}`

function describePreparation({ world, topology, instructions }: Rehearsal): readonly PageStep[] {
  const { replicated, copies } = topology.secondRegion!
  const tests = [
    ...replicated.map((store) => `test -s ${savedDumpOf(store)}`),
    ...copies.map(({ service }, index) => `test -e ${savedFilesOf(service, index)}`),
  ]
  const salvage = {
    title: 'Save the lost writes',
    text: `The last writes before the outage exist only in region ${regionA}, and the next step destroys them. Run this in an empty folder, and compare the result with region ${regionB} to find them.`,
    command: instructions.salvage,
    check: formatCheck('Each dump and each copy of the files exists.', `${tests.join(' && ')} && echo saved`),
  }
  return [
    {
      title: `Bring region ${regionA} back`,
      text: 'Its services stay fenced, because they would accept writes on their old data.',
      command: `firedrill fault heal --world ${world}`,
      check: formatCheck(
        `Region ${regionA} is reachable, and none of its services runs.`,
        `${checkCommand(world, 'reachable', [regionA])} &&\n${checkCommand(world, 'fenced', [regionA])}`,
      ),
      inProduction: 'Wait until your provider has ended the outage, and do not let the services start.',
    },
    ...(tests.length === 0 ? [] : [salvage]),
    {
      title: `Rebuild region ${regionA} from region ${regionB}`,
      command: stageCommand(world, 'rebuild'),
      check: formatCheck(
        `Region ${regionA} refuses writes of its own, and receives the data of region ${regionB}.`,
        checkCommand(world, 'replicating', [regionA]),
      ),
      inProduction: `Make each replica from a base backup of region ${regionB}, and reverse any copying of files.`,
    },
  ]
}

function describePromotions({ world, topology }: Rehearsal): readonly PageStep[] {
  const { replicated, logins } = topology.secondRegion!
  if (replicated.length === 0) return []
  const twins = replicated.map(twinOf)
  const stop = {
    title: `Stop ${formatList(twins)}`,
    command: stageCommand(world, 'stop-stores'),
    check: formatCheck(`No primary runs in region ${regionB}.`, checkCommand(world, 'stopped', twins)),
    inProduction: 'Stop each server, and disable whatever would restart it.',
  }
  const promotions = Object.entries(logins).map(([store, login]): PageStep => {
    const { script } = databaseOf(login.scheme).replication!.promotion({ ...login, host: homeNameOf(store) })
    return {
      title: `Promote ${store}`,
      // The command would otherwise read the lines that are pasted after it.
      command: `${withPrefix(`firedrill connect ${store} --world ${world} --`, script)} </dev/null`,
      check: formatCheck(`${store} accepts writes.`, checkCommand(world, 'promoted', [store])),
      inProduction: "Run the script on the server. For a managed database, use the provider's command instead.",
    }
  })
  return [stop, ...promotions]
}

function describeCaches(staleStores: readonly string[]): string {
  if (staleStores.length === 0)
    return `No store of region ${regionA} keeps older data. Empty any cache in front of the app, such as a CDN.`
  return `${formatList(staleStores)} may still have data from before the outage. First empty each that is a cache, or it serves old values. Inspect a queue before you empty it, because its jobs may belong to lost writes.`
}

export function writeFailback(rehearsal: Rehearsal): readonly PageStep[] {
  const { world, topology, instructions } = rehearsal
  return [
    ...describePreparation(rehearsal),
    {
      title: `Stop the app in region ${regionB}`,
      text: 'The interruption for the users begins here.',
      command: stageCommand(world, 'stop-app'),
      check: formatCheck('No service of the app runs.', checkCommand(world, 'app-stopped', [regionB])),
      inProduction: 'Stop the service that receives the requests first, and the workers once their queue is empty.',
    },
    {
      title: `Wait until region ${regionA} has every write and file`,
      command: stageCommand(world, 'catch-up'),
      check: formatCheck(
        `Region ${regionA} has caught up, and the app is still stopped.`,
        checkCommand(world, 'caught-up', [regionA]),
      ),
      inProduction: "Wait until each replica has applied its primary's last write, and copy any files a last time.",
    },
    ...describePromotions(rehearsal),
    {
      title: `Start the app in region ${regionA}, and send all users to it`,
      text: describeCaches(instructions.staleStores),
      command: stageCommand(world, 'serve'),
      check: describeServingCheck(world, topology, regionA),
      inProduction: 'Start the services with your deployment tool. Then change your DNS records or load balancer.',
    },
    {
      title: `Rebuild the standby in region ${regionB}`,
      command: stageCommand(world, 'standby'),
      check: formatCheck(
        `Region ${regionB} is ready for the next failover.`,
        checkCommand(world, 'standby', [regionB]),
      ),
      inProduction: 'Set up the standby as you did the first time.',
    },
  ]
}
