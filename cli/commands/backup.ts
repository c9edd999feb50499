import { type Command, InvalidArgumentError, Option } from 'commander'
import { z } from 'zod'
import type { Backup } from '#protocol/reference/backups.ts'
import { firstDataSet } from '#protocol/reference/data-set.ts'
import { exitCodes } from '#protocol/journal.ts'
import type { Region } from '#protocol/sites.ts'
import { renderTable } from '#harness/report/distribution.ts'
import { formatCount } from '#harness/report/format.ts'
import { messageOf } from '#runtime/message-of.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { asReference, type DataSetView } from '#stacks/reference/control/data-set-view.ts'
import { recreateCommand } from '#world/topology-environment.ts'
import {
  restoreRows,
  insertMissingRowsSql,
  listBackups,
  takeBackup,
  verifyBackups,
} from '#stacks/reference/control/backups.ts'
import { selectDataSetViews } from '../data-set-option.ts'
import { hostConfig, print, printNotice, worldOption } from '../shared.ts'

interface Options {
  readonly world: string
  readonly dataSet: string
  readonly json?: true
}

type ListedBackup = Backup & { readonly flaw?: string | null }

interface StoreContents {
  readonly region: Region
  readonly backups: readonly ListedBackup[]
  readonly troubles: readonly string[]
  readonly isRead: boolean
}

export function registerBackup(program: Command): void {
  const backup = program.command('backup').description('list, take, verify and restore backups').helpCommand(false)
  const command = (name: string, description: string): Command =>
    backup
      .command(name)
      .description(description)
      .addOption(worldOption())
      .addOption(new Option('--data-set <name>', 'data set name').default(firstDataSet))
  command('list', 'list the backups of the last three epochs in each region')
    .option('--json', 'print the result as JSON')
    .action((options: Options) => inWorld(options, null, (view) => show(view, options, listBackups)))
  command('verify', 'verify the checksums of the backups and their WAL')
    .option('--json', 'print the result as JSON')
    .addHelpText(
      'after',
      '\nExit codes: 0 all intact, 1 damaged or missing files, 2 an object store could not be read.',
    )
    .action((options: Options) => inWorld(options, null, (view) => verify(view, options)))
  command('take', 'take a backup of the primary now')
    .option('--full', 'take a full backup instead of an incremental one')
    .action((options: Options & { readonly full?: true }) =>
      inWorld(options, null, async (view) => {
        const { label, epoch } = await takeBackup(view, options.full === true ? 'full' : 'incr')
        print(`created backup ${label} in epoch ${epoch}; it is being replicated to the other regions`)
      }),
    )
  command('restore', 'recover deleted orders from a point-in-time copy')
    .requiredOption('--before <time>', 'recovery target time, such as 2026-12-25T14:03:10Z', parseTimestamp)
    .action((options: Options & { readonly before: number }) =>
      inWorld(options, 'backup restore', (view) => restore(view, options.before)),
    )
}

function parseTimestamp(text: string): number {
  if (z.iso.datetime({ offset: true }).safeParse(text).success) return Date.parse(text)
  throw new InvalidArgumentError('Use a timestamp with a time zone, such as 2026-12-25T14:03:10Z')
}

/** @param doing command name to record in the world lock; null if the command needs no lock */
async function inWorld(
  options: Options,
  doing: string | null,
  work: (view: DataSetView) => Promise<unknown>,
): Promise<void> {
  const { docker } = await requireEngine(hostConfig())
  await using world = await openWorldOn(docker, options.world)
  const { topology } = asReference(world)
  const withBackups = { ...topology, backups: true }
  if (!topology.backups)
    throw new EnvironmentError(
      `world ${world.name} has backups disabled; to enable them, run ${recreateCommand(world.name, withBackups)}`,
    )
  await using _lock = doing === null ? null : await lockWorld({ docker, world: world.name, doing, say: printNotice })
  for (const view of selectDataSetViews(world, options.dataSet)) await work(view)
}

async function show(
  view: DataSetView,
  { json }: Options,
  read: (view: DataSetView, region: Region) => Promise<Pick<StoreContents, 'backups' | 'troubles'>>,
): Promise<readonly StoreContents[]> {
  const stores = await Promise.all(
    view.topology.regions.map((region) =>
      read(view, region).then(
        (found) => ({ region, ...found, isRead: true }),
        (error: unknown) => ({ region, backups: [], troubles: [`unreadable: ${messageOf(error)}`], isRead: false }),
      ),
    ),
  )
  print(json === true ? JSON.stringify(stores, null, 2) : formatBackups(stores))
  return stores
}

function formatBackups(stores: readonly StoreContents[]): string {
  const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`
  const rows = stores.flatMap(({ region, backups }) =>
    backups.map(({ epoch, label, endedMs, bytes, storedBytes, flaw }) => [
      `objects.${region}`,
      String(epoch),
      label,
      new Date(endedMs).toISOString().replace('.000', ''),
      megabytes(bytes),
      megabytes(storedBytes),
      flaw === undefined ? '' : flaw === null ? 'intact' : `DAMAGED: ${flaw}`,
    ]),
  )
  const troubles = stores.flatMap(({ region, backups, troubles: own, isRead }) =>
    [...own, ...(isRead && backups.length === 0 ? ['no backups'] : [])].map((each) => `objects.${region}: ${each}`),
  )
  const table = renderTable([['store', 'epoch', 'backup', 'ended', 'data', 'stored', ''], ...rows])
  return [...(rows.length === 0 ? [] : [table]), ...troubles].join('\n')
}

async function verify(view: DataSetView, options: Options): Promise<void> {
  const stores = await show(view, options, verifyBackups)
  const isFlawed = ({ isRead, backups, troubles }: StoreContents): boolean =>
    isRead && (troubles.length > 0 || backups.length === 0 || backups.some(({ flaw }) => flaw !== null))
  if (stores.some(isFlawed)) {
    printNotice(
      `a restore uses the newest intact backup; to take a new one, run ./firedrill backup take --full --world ${view.world.name}`,
    )
    process.exitCode = exitCodes.fail
  } else if (stores.some(({ isRead }) => !isRead)) process.exitCode = exitCodes.unknown
}

async function restore(view: DataSetView, beforeMs: number): Promise<void> {
  let used = ''
  const back = await restoreRows(view, beforeMs, (label) => {
    used = label
    return `WITH back AS (${insertMissingRowsSql} RETURNING 1) SELECT count(*) FROM back`
  })
  print(`restored ${formatCount(Number(back), 'order')} from backup ${used} and its WAL; no other order was changed`)
}
