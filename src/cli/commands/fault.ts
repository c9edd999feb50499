import { type Command, Option } from 'commander'
import {
  faultDurationParameter,
  faultOfArguments,
  injectManualFault,
  parseFaultArguments,
} from '#plan/runbook/manual-fault.ts'
import { pause } from '#util/wait.ts'
import { worldLockedError } from '#world/locks/world-lock.ts'
import { type Engine, requireEngine } from '#world/docker/docker-engine.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { describeLockOwner } from '#world/locks/lock-owner.ts'
import { inspectWorldLock, watchdogActivity } from '#world/locks/lock-state.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { faultOf } from '#chaos/library.ts'
import { firedrill } from '#world/host/checkout.ts'
import { checkFaultKind } from '../fault-kind.ts'
import { formatRoundedDuration } from '../output/fault-screen.ts'
import { sendIfInteractive, stepJsonOption, type StepOptions } from '../send-step.ts'
import { worldTopology } from '../target/target.ts'
import { ensureWatchdog } from '../watchdog/watchdog.ts'
import { formatWorldFlag, hostConfig, print, printNotice, worldOption } from '../shared.ts'
import { collectRepeatedOption } from '../options/topology-options.ts'
import { registerDrain } from './fault-drain.ts'
import { registerHeal } from './fault-heal.ts'

export function registerFault(program: Command): void {
  const fault = program.command('fault').description('inject or heal a fault, or drain a region').helpCommand(false)
  fault
    .command('inject')
    .description('inject a fault, even during a drill; it expires after --for')
    .argument('<kind>', `fault kind, such as partition; see ${firedrill} list faults`)
    .argument('<target...>', 'fault target, such as primary, region of primary, a container or "a -> b,c"')
    .addOption(worldOption())
    .addOption(
      new Option(
        '--for <time>',
        `maximum duration of the fault (default: ${faultDurationParameter.default}; none in a game day)`,
      ),
    )
    .option('--set <key=value>', 'set a fault parameter, such as loss=0.1 (repeatable)', collectRepeatedOption, [])
    .addOption(stepJsonOption())
    .action(inject)
  registerHeal(fault)
  registerDrain(fault)
}

interface InjectOptions extends StepOptions {
  readonly for?: string
  readonly set: readonly string[]
}

async function inject(kind: string, target: readonly string[], options: InjectOptions): Promise<void> {
  checkFaultKind(kind)
  const stated = { ...options, kind, target: target.join(' ') }
  if (await sendIfInteractive(options, { fault: faultOfArguments(stated) })) return
  const engine = await requireEngine(hostConfig())
  const topology = await worldTopology(engine, options.world)
  const spec = parseFaultArguments(topology, stated)
  await beforeManualFault(engine, options.world)
  await using world = await openWorldOn(engine.docker, options.world)
  const { entry, proven } = await injectManualFault(world, spec)
  const proof = await proven
  const leftMs = Number(BigInt(entry.expiresNs) - (await world.wan.clockNs())) / 1e6
  const until = new Date(Date.now() + leftMs).toTimeString().slice(0, 8)
  print(`${entry.id}: ${entry.kind} of ${entry.target}
  effect  ${proof}
  lasts   until ${until} (${formatRoundedDuration(leftMs)} left), then ${faultOf(world.topology, entry.kind).endsBy ?? 'the watchdog'} ends it
  heal    ${firedrill} fault heal ${entry.id}${formatWorldFlag(options.world)}`)
}

/**
 * Ensures that a watchdog is running and that no other command is about to heal the new fault.
 * @throws EnvironmentError if the watchdog cannot start, or the world is being started, removed or healed
 */
async function beforeManualFault(engine: Engine, name: string): Promise<void> {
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
      if (holder.purpose !== 'drill') throw worldLockedError(world.name, holder)
      printNotice(
        `world ${world.name} is locked by ${describeLockOwner(holder)}; that drill will report this fault and can no longer pass`,
      )
      return
    }
    await pause(200)
  }
}
