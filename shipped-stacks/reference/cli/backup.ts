import { type Command, Option } from 'commander'
import type { BackupsReply } from '#services/shared/reference/backups.ts'
import { firstDataSet } from '#services/shared/reference/data-set.ts'
import { exitCodes } from '#schema/journal/journal.ts'
import type { Region } from '#schema/topology/sites.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { type CommandContext, recreateCommand } from '#stacks/plugin.ts'
import { asReference, type DataSetView } from '../control/data-set-view.ts'
import { listBackups, takeBackup, verifyBackups } from '../control/backups.ts'
import { acknowledgeDamage, readDamage } from '../control/object-stores.ts'
import { readRecoveryWindows } from '../control/recovery-windows.ts'
import { formatBackups, judgeVerification, type StoreContents } from './backup-screen.ts'
import { selectDataSetViews } from './data-set-option.ts'
import { defineRestore } from './backup-restore.ts'

interface Options {
  readonly world: string
  readonly dataSet: string
  readonly json?: true
}

export function registerBackup(program: Command, context: CommandContext): void {
  const backup = program.command('backup').description('list, take, verify and restore backups').helpCommand(false)
  const command = (name: string, description: string): Command =>
    backup
      .command(name)
      .description(description)
      .addOption(context.worldOption())
      .addOption(new Option('--data-set <name>', 'data set name').default(firstDataSet))
  command('list', 'list the backups, restorable ranges and WAL gaps in each region')
    .option('--json', 'print the result as JSON')
    .action((options: Options) =>
      inDataSet(context, options, null, (view) => show(context, view, options, listBackups)),
    )
  command('verify', 'verify the checksums of the backups and the continuity of their WAL')
    .option('--json', 'print the result as JSON')
    .addHelpText(
      'after',
      '\nExit codes: 0 all intact, 1 damaged or missing files, 2 an object store could not be read.\nA file that was damaged in every store fails the next verification even if it has been repaired.',
    )
    .action((options: Options) => inDataSet(context, options, null, (view) => verify(context, view, options)))
  command('take', 'take a backup of the primary now')
    .option('--full', 'take a full backup instead of an incremental one')
    .action((options: Options & { readonly full?: true }) =>
      inDataSet(context, options, null, async (view) => {
        const { label, epoch } = await takeBackup(view, options.full === true ? 'full' : 'incr')
        context.print(`created backup ${label} in epoch ${epoch}; it is being replicated to the other regions`)
      }),
    )
  defineRestore(
    command('restore', 'restore lost rows, or the whole database if all disks are lost'),
    context,
    (options, work) => inDataSet(context, options, 'backup restore', work),
  )
}

async function inDataSet(
  context: CommandContext,
  options: Options,
  lockAs: string | null,
  work: (view: DataSetView) => Promise<unknown>,
): Promise<void> {
  await context.inWorld(options.world, lockAs, async (world) => {
    const { topology } = asReference(world)
    const withBackups = { ...topology, backups: true }
    if (!topology.backups)
      throw new EnvironmentError(
        `world ${world.name} has backups disabled; to enable them, run ${recreateCommand(world.name, withBackups)}`,
      )
    for (const view of selectDataSetViews(world, options.dataSet)) await work(view)
  })
}

async function show(
  context: CommandContext,
  view: DataSetView,
  { json }: Options,
  read: (view: DataSetView, region: Region) => Promise<BackupsReply>,
): Promise<readonly StoreContents[]> {
  const listings = await Promise.all(
    view.topology.regions.map((region) =>
      read(view, region).then(
        (found) => ({ region, ...found, isRead: true }),
        (error: unknown) => ({ region, backups: [], errors: [`unreadable: ${messageOf(error)}`], isRead: false }),
      ),
    ),
  )
  // Read these afterwards, because verification can find more damage.
  const [windows, damage] = await Promise.all([readRecoveryWindows(view), readDamage(view)])
  const stores = listings.map((store) => ({
    ...store,
    window: windows.find(({ region }) => region === store.region) ?? null,
    damage: damage.filter(({ region }) => region === store.region),
  }))
  context.print(json === true ? JSON.stringify(stores, null, 2) : formatBackups(stores, read === verifyBackups))
  return stores
}

async function verify(context: CommandContext, view: DataSetView, options: Options): Promise<void> {
  const stores = await show(context, view, options, verifyBackups)
  const { exitCode, advice } = judgeVerification(stores, view.world.name)
  if (advice !== null) context.printNotice(advice)
  if (exitCode !== exitCodes.pass) process.exitCode = exitCode
  await acknowledgeDamage(
    view,
    stores.flatMap(({ damage }) => damage.map(({ key }) => key)),
  )
}
