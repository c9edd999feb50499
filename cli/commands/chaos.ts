import { type Command, Option } from 'commander'
import { faultDurationParameter, injectManualFault, parseFaultArguments } from '#harness/runbook/manual-fault.ts'
import { pause } from '#runtime/wait.ts'
import { worldLockedError } from '#world/locks/world-lock.ts'
import { type Engine, requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { describeLockOwner } from '#world/locks/lock-owner.ts'
import { inspectWorldLock, readLocks, watchdogActivity } from '#world/locks/lock-state.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { faultOf } from '#chaos/library.ts'
import { checkFaultKind } from '../fault-kind.ts'
import { faultRow, formatRoundedDuration, indentedColumns, linkRow } from '../fault-screen.ts'
import { worldTopology } from '../target.ts'
import { ensureWatchdog } from '../watchdog.ts'
import { formatWorldFlag, hostConfig, print, printNotice, worldOption } from '../shared.ts'
import { collectRepeatedOption } from '../topology-options.ts'

export function registerChaos(program: Command): void {
  const chaos = program
    .command('chaos')
    .description('inject a fault manually, or show the active faults')
    .helpCommand(false)
  chaos
    .command('inject')
    .description('inject a fault, even during a drill; it expires after --for')
    .argument('<kind>', 'fault kind, such as partition; see ./firedrill list faults')
    .argument('<target...>', 'fault target, such as primary, region of primary, app.b or "a -> b,c"')
    .addOption(worldOption())
    .addOption(new Option('--for <time>', `maximum duration of the fault (default: ${faultDurationParameter.default})`))
    .option('--set <key=value>', 'set a fault parameter, such as loss=0.1 (repeatable)', collectRepeatedOption, [])
    .action(inject)
  chaos
    .command('status')
    .description('show active faults, link changes and the fence device')
    .addOption(worldOption())
    .option('--json', 'print the result as JSON')
    .action(status)
}

interface InjectOptions {
  readonly world: string
  readonly for?: string
  readonly set: readonly string[]
}

async function inject(kind: string, target: readonly string[], options: InjectOptions): Promise<void> {
  checkFaultKind(kind)
  const { set } = options
  const engine = await requireEngine(hostConfig())
  const spec = parseFaultArguments(await worldTopology(engine, options.world), {
    kind,
    target: target.join(' '),
    set,
    ...(options.for === undefined ? {} : { for: options.for }),
  })
  await beforeManualFault(engine, options.world)
  await using world = await openWorldOn(engine.docker, options.world)
  const { entry, proven } = await injectManualFault(world, spec)
  const proof = await proven
  const leftMs = Number(BigInt(entry.expiresNs) - (await world.wan.clockNs())) / 1e6
  const until = new Date(Date.now() + leftMs).toTimeString().slice(0, 8)
  print(`${entry.id}: ${entry.kind} of ${entry.target}
  effect  ${proof}
  lasts   until ${until} (${formatRoundedDuration(leftMs)} left), then ${faultOf(world.topology, entry.kind).endsBy ?? 'the watchdog'} ends it
  heal    ./firedrill heal ${entry.id}${formatWorldFlag(options.world)}`)
}

/**
 * Ensures that a watchdog is running and that no other command is about to heal the new fault.
 * @throws EnvironmentError if the watchdog cannot start, or the world is being started, removed or healed
 */
export async function beforeManualFault(engine: Engine, name: string): Promise<void> {
  await ensureWatchdog(engine, name, { injects: null })
  await using world = await openWorldOn(engine.docker, name)
  await checkLockOwner(engine.docker, world)
}

/**
 * Waits while the watchdog is healing, because it would heal the new fault too. Warns if a drill is running.
 * @throws EnvironmentError if the world is being started, removed or healed
 */
async function checkLockOwner(docker: Engine['docker'], world: RunningWorld): Promise<void> {
  for (;;) {
    const { state, holder } = await inspectWorldLock(docker, world.name, world)
    if (state !== 'held') return
    if (holder.doing !== watchdogActivity) {
      if (!/^(run|fuzz|bench)\b/.test(holder.doing)) throw worldLockedError(world.name, holder)
      printNotice(
        `world ${world.name} is locked by ${describeLockOwner(holder)}; that drill will report this fault and can no longer pass`,
      )
      return
    }
    await pause(200)
  }
}

async function status(options: { readonly world: string; readonly json?: true }): Promise<void> {
  const engine = await requireEngine(hostConfig())
  await ensureWatchdog(engine, options.world)
  await using world = await openWorldOn(engine.docker, options.world)
  const [faults, links, { fenced }, nowNs, { watchdog }] = await Promise.all([
    world.wan.readLedger(),
    world.wan.linkChanges(),
    world.wan.readLinksState(),
    world.wan.clockNs(),
    readLocks(world),
  ])
  const watchdogOwner = watchdog.state === 'held' ? watchdog.holder : null
  if (options.json === true) {
    print(
      JSON.stringify(
        { world: world.name, nowNs: nowNs.toString(), faults, links, fenced, watchdog: watchdogOwner },
        null,
        2,
      ),
    )
    return
  }
  const block = (title: string, none: string, rows: readonly (readonly string[])[]): readonly string[] =>
    rows.length === 0 ? [none] : [title, ...indentedColumns(rows)]
  const now = nowNs.toString()
  print(
    [
      ...block(
        `faults (heal one: ./firedrill heal ID${formatWorldFlag(world.name)}; all: ./firedrill heal${formatWorldFlag(world.name)}):`,
        'no active faults',
        faults.map((each) => faultRow(each, now)),
      ),
      ...block('link changes:', 'no link changes', links.map(linkRow)),
      ...fenced.map((site) => `region ${site} is fenced`),
      watchdogOwner === null
        ? 'watchdog: none'
        : `watchdog: process ${watchdogOwner.pid} of user ${watchdogOwner.user} on host ${watchdogOwner.host} since ${watchdogOwner.since}`,
    ].join('\n'),
  )
}
