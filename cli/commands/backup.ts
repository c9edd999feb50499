// `backup`: lists, takes and verifies the backups of a world, and brings deleted orders back from them.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { z } from 'zod'
import type { Backup } from '#protocol/backups.ts'
import { firstDataSet } from '#protocol/data-set.ts'
import { exitCodes } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import { renderTable } from '#report/distribution.ts'
import { many } from '#report/words.ts'
import { messageOf } from '#runtime/message-of.ts'
import { reachEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { lockWorld } from '#world/holds/busy-lock.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { recreateCommand } from '#world/topology-environment.ts'
import { bringBack, insertMissing, listBackups, takeBackup, verifyBackups } from '#world/view/backups.ts'
import { viewsCalled } from '../data-set-option.ts'
import { hostConfig, print, say, worldOption } from '../shared.ts'

interface Options {
  readonly world: string
  readonly dataSet: string
  readonly json?: true
}

type Listed = Backup & { readonly flaw?: string | null }

interface InStore {
  readonly region: Region
  readonly backups: readonly Listed[]
  readonly troubles: readonly string[]
  readonly isRead: boolean
}

export function registerBackup(program: Command): void {
  const backup = program.command('backup').description('list, take and verify backups, and bring deleted orders back')
  const command = (name: string, description: string): Command =>
    backup
      .command(name)
      .description(description)
      .addOption(worldOption())
      .addOption(new Option('--data-set <name>', 'whose backups').default(firstDataSet))
  command('list', "the backups of the last three epochs, in each region's object store")
    .option('--json', 'print them as JSON')
    .action((options: Options) => inWorld(options, null, (world) => show(world, options, listBackups)))
  command('verify', 'read every file of these backups and of their WAL, and hold it against its checksum')
    .option('--json', 'print them as JSON')
    .addHelpText('after', '\nExit code: 0 all is whole, 1 something is damaged or missing, 2 a store was not read.')
    .action((options: Options) => inWorld(options, null, (world) => verify(world, options)))
  command('take', 'take a backup of the primary now')
    .option('--full', 'all of it, not only what has changed')
    .action((options: Options & { readonly full?: true }) =>
      inWorld(options, null, async (world) => {
        const { label, epoch } = await takeBackup(world, options.full === true ? 'full' : 'incr')
        print(`backup ${label} of epoch ${epoch} is taken; the other regions copy it`)
      }),
    )
  command(
    'restore',
    'restore the data of an earlier time beside the primary, and insert the orders that are missing now',
  )
    .requiredOption('--before <time>', 'such as 2026-12-25T14:03:10Z', instant)
    .action((options: Options & { readonly before: number }) =>
      inWorld(options, 'backup restore', (world) => restore(world, options.before)),
    )
}

function instant(text: string): number {
  if (z.iso.datetime({ offset: true }).safeParse(text).success) return Date.parse(text)
  throw new InvalidArgumentError('expected a time with its zone, such as 2026-12-25T14:03:10Z')
}

/** @param doing what changes the data, and so needs the world for itself; null: nothing */
async function inWorld(
  options: Options,
  doing: string | null,
  work: (world: RunningWorld) => Promise<unknown>,
): Promise<void> {
  const { docker } = await reachEngine(hostConfig())
  await using world = await openWorldOn(docker, options.world)
  if (!world.topology.backups)
    throw new EnvironmentError(
      `expected a world with backups, saw that ${world.name} has none; make one: ${recreateCommand(world.name, { ...world.topology, backups: true })}`,
    )
  await using _lock = doing === null ? null : await lockWorld({ docker, world: world.name, doing, say })
  for (const view of viewsCalled(world, options.dataSet)) await work(view)
}

async function show(
  world: RunningWorld,
  { json }: Options,
  read: (world: RunningWorld, region: Region) => Promise<Pick<InStore, 'backups' | 'troubles'>>,
): Promise<readonly InStore[]> {
  const stores = await Promise.all(
    world.topology.regions.map((region) =>
      read(world, region).then(
        (found) => ({ region, ...found, isRead: true }),
        (error: unknown) => ({ region, backups: [], troubles: [`not read: ${messageOf(error)}`], isRead: false }),
      ),
    ),
  )
  print(json === true ? JSON.stringify(stores, null, 2) : screenOf(stores))
  return stores
}

function screenOf(stores: readonly InStore[]): string {
  const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`
  const rows = stores.flatMap(({ region, backups }) =>
    backups.map(({ epoch, label, endedMs, bytes, storedBytes, flaw }) => [
      `objects.${region}`,
      String(epoch),
      label,
      new Date(endedMs).toISOString().replace('.000', ''),
      megabytes(bytes),
      megabytes(storedBytes),
      flaw === undefined ? '' : flaw === null ? 'whole' : `DAMAGED: ${flaw}`,
    ]),
  )
  const troubles = stores.flatMap(({ region, backups, troubles: own, isRead }) =>
    [...own, ...(isRead && backups.length === 0 ? ['it has no backup'] : [])].map(
      (each) => `objects.${region}: ${each}`,
    ),
  )
  const table = renderTable([['store', 'epoch', 'backup', 'ended', 'data', 'stored', ''], ...rows])
  return [...(rows.length === 0 ? [] : [table]), ...troubles].join('\n')
}

async function verify(world: RunningWorld, options: Options): Promise<void> {
  const stores = await show(world, options, verifyBackups)
  const isFlawed = ({ isRead, backups, troubles }: InStore): boolean =>
    isRead && (troubles.length > 0 || backups.length === 0 || backups.some(({ flaw }) => flaw !== null))
  if (stores.some(isFlawed)) {
    say(
      `a restore takes the newest backup that is whole; take a new one: ./firedrill backup take --full --world ${world.name}`,
    )
    process.exitCode = exitCodes.fail
  } else if (stores.some(({ isRead }) => !isRead)) process.exitCode = exitCodes.unknown
}

async function restore(world: RunningWorld, beforeMs: number): Promise<void> {
  let used = ''
  const back = await bringBack(world, beforeMs, (label) => {
    used = label
    return `WITH back AS (${insertMissing} RETURNING 1) SELECT count(*) FROM back`
  })
  print(`${many(Number(back), 'order')} back, from backup ${used} and the WAL after it; no other order was changed`)
}
