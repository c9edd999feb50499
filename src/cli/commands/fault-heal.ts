import { Argument, type Command, Option } from 'commander'
import { healFault } from '#chaos/inject.ts'
import { readInteractiveDrill } from '#run/live/interactive-drill.ts'
import { healWorld } from '#run/reset/heal-world.ts'
import { hiddenFaultId } from '#schema/world/interactive-drill.ts'
import { manualDrill } from '#schema/world/wan.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { EnvironmentError, environmentExitCode, messageOf } from '#util/errors.ts'
import { lockWorld } from '#world/locks/world-lock.ts'
import { type Engine, requireEngine } from '#world/docker/docker-engine.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { DecisionNeeded } from '#world/existing.ts'
import { markCreationFinished } from '#world/unfinished.ts'
import { describeRecreated, hasVolumes, recreateMissingContainers } from '#world/recreate-containers.ts'
import { reconnect } from '#world/reconnect.ts'
import { findContainer, listContainers } from '#world/docker/world-containers.ts'
import { convergeOverrides, newestOverrides, readAgents } from '#world/steering/traffic.ts'
import { requireHosts } from '#world/remote-hosts/host-status.ts'
import { startWan } from '#world/wan-start.ts'
import { repeat } from '#util/repeat.ts'
import { waitForWorld } from '#world/ready.ts'
import type { RecreatedContainer } from '#schema/topology/service.ts'
import { firedrill } from '#world/host/checkout.ts'
import { healCommandFaults } from './fault-heal-commands.ts'
import { fenceFormerPrimary } from './fault-heal-fence.ts'
import { isForInteractiveDrill, sendStep, stepJsonOption, type StepOptions } from '../send-step.ts'
import { ensureWatchdog } from '../watchdog/watchdog.ts'
import { hostConfig, printEntry, printNotice, worldOption } from '../shared.ts'

const waitNoticeIntervalMs = 10_000

interface HealOptions extends StepOptions {
  readonly job?: string
  readonly markHealed?: true
}

export function registerHeal(parent: Command): void {
  parent
    .command('heal')
    .description('heal faults, restart containers, stop load and reset traffic')
    .addArgument(new Argument('[fault]', 'heal only this fault, even during a drill; "status" lists the IDs'))
    .addOption(worldOption())
    .addOption(new Option('--job <name>', 'heal only the command faults of "run --job"').conflicts('world'))
    .option('--mark-healed', 'declare that you have healed the fault, and only remove it from the ledger')
    .addOption(stepJsonOption().conflicts(['job', 'markHealed']))
    .action(heal)
}

async function heal(fault: string | undefined, options: HealOptions, command: Command): Promise<void> {
  if (fault !== undefined && options.job !== undefined)
    throw new EnvironmentError(`specify either the fault ${fault} or --job, not both`)
  if (fault === undefined && options.markHealed === true)
    throw new EnvironmentError('--mark-healed applies to one fault; specify its ID')
  if (options.job !== undefined) {
    if (!(await healCommandFaults({ ...options, fault })))
      printEntry(`job ${options.job} has no unhealed command fault`)
    return
  }
  if (command.getOptionValueSource('world') !== 'cli' && (await healCommandFaults({ ...options, fault }))) {
    if (fault === undefined) printNotice(`to heal a world as well, run ${firedrill} fault heal --world NAME`)
    return
  }
  if (options.markHealed !== true && (await isForInteractiveDrill(options))) return healAsSteps(fault, options)
  if (fault !== undefined) {
    const engine = await requireEngine(hostConfig())
    await ensureWanRunning(engine, options.world)
    await healOne(engine.docker, fault, options)
    return
  }
  process.once('SIGINT', () => {
    printNotice(`interrupted; to heal the remaining faults, run ${firedrill} fault heal --world ${options.world}`)
    process.exit(130)
  })
  const engine = await requireEngine(hostConfig())
  const { docker } = engine
  await using lock = await lockWorld({ docker, world: options.world, doing: 'fault heal', say: printNotice })
  const containers = await listContainers(docker, options.world)
  if (containers.length === 0 && !(await hasVolumes(docker, options.world)))
    await findContainer(docker, options.world, { site: null, service: 'wan' })
  if (!lock.isHeld) await lock.claim()
  // Start an existing WAN container first, so that a startup failure is reported before anything is recreated.
  const hasWan = containers.some(({ service }) => service === 'wan')
  const wokenFirst = hasWan ? await ensureWanRunning(engine, options.world) : null
  const {
    topology,
    recreated: remade,
    revived,
  } = await recreateMissingContainers({ engine, config: hostConfig(), world: options.world, say: printNotice })
  for (const line of [...describeRecreated(topology, remade), ...revived]) printEntry(`healed: ${line}`)
  const reconnected = await reconnect(docker, options.world)
  for (const name of reconnected) printEntry(`healed: reconnected ${name} to its network`)
  const woken = hasWan ? wokenFirst : await ensureWanRunning(engine, options.world)
  if (!lock.isHeld) await lock.attach()
  await using world = await openWorldOn(docker, options.world)
  await protectNewPrimary(world)
  const { healed, left } = await healWorld(world)
  for (const line of healed) printEntry(`healed: ${line}`)
  // Check readiness even if nothing needed healing, because an earlier heal may have been interrupted. If a container
  // was recreated with an empty disk, check even if a fault remains: only this command knows of the lost disk, and the
  // stack must assess it.
  const hasLostDisk = remade.some(({ isEmpty }) => isEmpty)
  const problems = left.length === 0 || hasLostDisk ? await findReadinessProblems(world, remade) : []
  for (const line of [...left, ...problems]) printEntry(`unresolved: ${world.redact(line)}`)
  if (woken === null && remade.length + reconnected.length + healed.length + left.length + problems.length === 0)
    printEntry(`world ${world.name} has no active faults or load`)
  if (left.length + problems.length > 0) process.exitCode = environmentExitCode
}

async function protectNewPrimary(world: DockerWorld): Promise<void> {
  const notice = await fenceFormerPrimary(world)
  if (notice !== null) printNotice(notice)
}

async function healAsSteps(fault: string | undefined, options: StepOptions): Promise<void> {
  const { drill, interactive } = await readInteractiveDrill(options.world)
  if (interactive.isBlind) return sendStep(options, { heal: hiddenFaultId })
  // `status` shows ledger IDs, which begin with the drill's name. The game day expects IDs without that prefix.
  const ids = fault === undefined ? interactive.activeFaults.map(({ id }) => id) : [fault.replace(`${drill}.`, '')]
  if (ids.length === 0) printNotice('the game day has no fault to heal')
  // Send all heals concurrently, because one heal may not finish until another fault is healed too.
  await settleAllOrThrow(ids.toReversed().map((id) => sendStep(options, { heal: id })))
}

async function findReadinessProblems(
  world: DockerWorld,
  recreated: readonly RecreatedContainer[],
): Promise<readonly string[]> {
  let reason = ''
  const note = (text: string): void => void (reason = `: ${text}`)
  const noticeTimer = repeat({ everyMs: waitNoticeIntervalMs }, () =>
    printNotice(`waiting for world ${world.name} to become ready${reason}`),
  )
  try {
    const signal = AbortSignal.any([])
    await requireHosts(world, signal)
    await waitForWorld(world, { note, say: printNotice, isNew: false, recreated, signal })
    await markCreationFinished(world.name)
    return []
  } catch (error) {
    if (error instanceof DecisionNeeded) return [error.message]
    return [`world ${world.name}: ${messageOf(error)}; see ${firedrill} status --world ${world.name}`]
  } finally {
    noticeTimer.stop()
  }
}

async function ensureWanRunning(engine: Engine, world: string): Promise<string | null> {
  const woken = await startWan(engine.docker, world)
  if (woken !== null) printEntry(`healed: ${woken}`)
  await ensureWatchdog(engine, world)
  return woken
}

async function healOne(
  docker: Engine['docker'],
  fault: string,
  { world: name, markHealed }: HealOptions,
): Promise<void> {
  await using world = await openWorldOn(docker, name)
  const entries = await world.wan.readLedger()
  const entry = entries.find(({ id }) => id === fault || id === `${manualDrill}.${fault}`)
  if (entry === undefined) {
    const ids = entries.map(({ id }) => id)
    const activeIds = ids.length === 0 ? 'none' : ids.join(', ')
    throw new EnvironmentError(`world ${name} has no fault ${JSON.stringify(fault)}; active faults: ${activeIds}`)
  }
  if (markHealed === true) {
    await world.wan.deleteLedgerEntry(entry.id)
    return printEntry(`marked as healed: ${entry.kind} of ${entry.target}`)
  }
  await protectNewPrimary(world)
  printEntry(`healed: ${entry.kind} of ${entry.target}: ${await healFault(world, entry)}`)
  const traffic = newestOverrides(await readAgents(world))
  if (traffic.version !== '0') for (const line of (await convergeOverrides(world, traffic)).left) printNotice(line)
}
