// Replaces the data of region a with a real backup, through the steps that would restore it into region b.
import type { ComposeWorld } from '#compose/health.ts'
import { type Definition, withKeys } from '#compose/load/definition.ts'
import { installWorkload, verifyWorkload } from '#compose/start/readiness.ts'
import { runSetup } from '#compose/start/setup/run-setup.ts'
import { visitHomePage } from '#compose/start/start-evidence.ts'
import type { Instance } from '#compose/topology.ts'
import type { DrillScope } from '#run/drill-scope.ts'
import type { Runbook, SingleStep } from '#schema/runbook/runbook.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import { formatBytes } from '#schema/values.ts'
import { settleAllOrThrow } from '#util/all-done.ts'
import { EnvironmentError } from '#util/errors.ts'
import { waitUntil } from '#util/wait.ts'
import { dumpFolder } from '../generation/generate.ts'
import { optionsFolder } from '../generation/server-command.ts'
import type { RealBackup, TimedStep } from '../results.ts'
import { regionA } from '../topology.ts'
import { hasHostScripts } from './host-scripts.ts'
import { listPlaces, measureFolder } from './places.ts'
import { readFreeBytes, runTimedStep } from './run-step.ts'

/** A copy of the backup, the data of both regions, and the new backup. A compressed backup needs more. */
const copyCount = 4
const firstServerError = 500
const pollMs = 500

/** The commands of the plan, with the services of region a in place of their twins. @throws EnvironmentError */
export function stepsForRegionA({ failover = [], topology }: Runbook): readonly SingleStep[] {
  const originals = new Map(Object.entries(topology.standbyServices ?? {}).map(([name, twin]) => [twin, name]))
  const rename = (name: string): string => originals.get(name.replace(/\.b$/, '')) ?? name
  return failover.flatMap((step): SingleStep | [] => {
    const { exec, http, start, manual, verifies } = step
    if (manual !== undefined)
      throw new EnvironmentError(
        `a real backup is restored without a person, so the plan cannot have "${titleOf(step)}"`,
      )
    if (verifies !== undefined) return []
    if (start !== undefined) return { ...step, start: { ...start, services: start.services.map(rename) } }
    if (exec !== undefined) return { ...step, exec: { ...exec, in: rename(exec.in!) } }
    if (http === undefined) return []
    const url = new URL(http.url)
    url.hostname = rename(url.hostname)
    return { ...step, http: { ...http, url: url.href } }
  })
}

/** Gives each service the container and the volumes that its twin has, which has never run. */
async function emptyRegionA(world: ComposeWorld, definition: Definition): Promise<void> {
  const { instances, secondRegion } = world.topology
  const pairs = instances.flatMap((twin): readonly (readonly [Instance, Instance])[] => {
    const original = instances.find(({ source, replica }) => source === twin.duplicateOf && replica === twin.replica)
    return original === undefined ? [] : [[original, twin]]
  })
  await world.stop(
    pairs.map(([original]) => original),
    0,
    'firedrill',
  )
  const kept = [secondRegion!.backups, dumpFolder, optionsFolder]
  for (const [original, twin] of pairs) {
    const { volumes } = definition.outline.services.get(original.source)!
    const shared = volumes.filter(({ source = '' }) => definition.settings.outside.includes(source))
    const { mounts } = await world.storageOf(original)
    const own = mounts.filter(
      ({ path, isWritable }) => isWritable && !kept.includes(path) && shared.every(({ target }) => target !== path),
    )
    await settleAllOrThrow(own.map(({ path }) => world.snapshotFolder(twin, original, path)))
    await world.replace(original)
  }
}

async function requireSpace(world: ComposeWorld, bytes: number): Promise<void> {
  const freeBytes = await readFreeBytes(world)
  if (freeBytes >= copyCount * bytes) return
  throw new EnvironmentError(
    `a drill with this backup needs at least ${formatBytes(copyCount * bytes)} on Docker's disk, but ${formatBytes(freeBytes)} are free. Free some space (see docker system df)`,
  )
}

async function readHomeStatus(world: ComposeWorld): Promise<number | undefined> {
  const { hosts, port } = world.topology.entryPoints!
  return (await visitHomePage(world, `http://${hosts[regionA]}:${port}`)).response?.status
}

/** @param ordinaryStatus that of the home page with the setup's data */
async function checkApp(scope: DrillScope, ordinaryStatus = 0): Promise<TimedStep> {
  const world = scope.world as ComposeWorld
  const poll = async (): Promise<readonly string[]> => {
    const status = await readHomeStatus(world)
    if (status === undefined) return ['the app does not answer']
    return status < firstServerError || status === ordinaryStatus ? [] : [`its home page has status ${status}`]
  }
  const beganMs = performance.now()
  const [failed] = await waitUntil(poll, world.topology.defaults.within.steady, scope.signal, undefined, pollMs)
  return { title: 'Wait until the app serves', ms: Math.round(performance.now() - beganMs), failed }
}

/** @throws EnvironmentError if the workload does not work with the stated account */
async function useAccount({ signal }: DrillScope, world: ComposeWorld, definition: Definition): Promise<void> {
  const { workload, 'second-region': stated } = definition.file.data as Record<string, Record<string, object>>
  const withAccount = await withKeys(definition, { workload: { ...workload, ...stated!['account'] } }, {})
  const options = { signal, isNew: false }
  await world.storeSecrets(withAccount.secrets)
  // The steps have run, so this only reads what they captured.
  await installWorkload(world, withAccount, await runSetup(world, definition, options, async () => {}), options)
  const [problem] = (await verifyWorkload(world, { withSetup: true })).problems
  if (problem === undefined) return
  const message = `${problem.message}. Correct the account, or remove it to test only the data.`
  throw new EnvironmentError(definition.file.describe({ path: ['second-region', 'account'], message }))
}

/** @throws EnvironmentError unless the plan can restore a real backup safely */
export function checkPlanForRealBackup(runbook: Runbook): void {
  if (runbook.backup === undefined)
    throw new EnvironmentError(
      'a real backup needs your own backup and restore steps in the recovery plan. See docs/how-to/your-backups.md',
    )
  if (hasHostScripts(runbook))
    throw new EnvironmentError(
      'a script on the host could leak a real backup, or overwrite real data with it. Give each step of the plan an "in"',
    )
}

/** The step after which the data is restored: the last command before the app starts, or else the last one of all. */
function findLastRestore(
  steps: readonly SingleStep[],
  { apps = [] }: ComposeWorld['topology'],
): SingleStep | undefined {
  const startIndex = steps.findIndex(({ start }) => start?.services.some((name) => apps.includes(name)))
  const isCommand = ({ start }: SingleStep): boolean => start === undefined
  return steps.findLast((step, index) => isCommand(step) && index < startIndex) ?? steps.findLast(isCommand)
}

/**
 * The result has a failed step if the backup cannot be restored, or the app does not start on it.
 * @throws EnvironmentError
 */
export async function loadRealBackup(
  scope: DrillScope,
  definition: Definition,
  onRestored: () => Promise<void>,
): Promise<RealBackup> {
  const world = scope.world as ComposeWorld
  const { progress, run } = scope
  const { fromBackup: folder, backups } = world.topology.secondRegion!
  const planned = stepsForRegionA(run.options.loaded.runbook)
  const [{ files, bytes, newestMs }, ordinaryStatus] = await Promise.all([
    measureFolder(folder!),
    readHomeStatus(world),
  ])
  await requireSpace(world, bytes)
  const place = listPlaces(definition).find(({ path }) => path === backups)!
  await progress.step(`Empty region ${regionA}, and copy the real backup of ${formatBytes(bytes)}`, () =>
    settleAllOrThrow([emptyRegionA(world, definition), world.fillFolder(place.owner, place.path, folder)]),
  )
  const steps: TimedStep[] = []
  const hasFailed = (): boolean => steps.at(-1)?.failed !== undefined
  const lastRestore = findLastRestore(planned, world.topology)
  for (const step of planned) {
    steps.push(await progress.step(`Real backup: ${scope.redact(titleOf(step))}`, () => runTimedStep(scope, step, {})))
    if (hasFailed()) break
    if (step === lastRestore) await progress.step("Real backup: compare it with the setup's data", onRestored)
  }
  if (!hasFailed())
    steps.push(await progress.step('Real backup: wait until the app serves', () => checkApp(scope, ordinaryStatus)))
  // The drill's folder will not have the step's output.
  if (hasFailed()) progress.announce?.(`"${steps.at(-1)!.title}" failed: ${steps.at(-1)!.failed}`)
  // Otherwise, the failover could restore this backup again, instead of the one that the plan takes.
  await world.fillFolder(place.owner, place.path)
  if (!hasFailed() && !world.topology.lacksAccount) await useAccount(scope, world, definition)
  // The drill itself has stopped these containers.
  run.options.exits?.take()
  const ageMs = files === 0 ? null : Math.max(0, Math.round(Date.parse(run.header.startedAt) - newestMs))
  return { files, bytes, ageMs, steps }
}
