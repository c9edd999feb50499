// Simulates disk loss by moving the data away just before the kill, because commands cannot run in a stopped container.
// The container restarts without data, and the heal deletes the moved files.
import { type Target, targetName } from '#protocol/service.ts'
import { FaultUnproven, runningContainerNames } from '#harness/plugin.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'

/** Runs a script in a container and returns its stdout. @throws FaultUnproven if it fails */
export async function runShellScript(world: ReferenceWorld, target: Target, script: string): Promise<string> {
  const { exitCode, stdout, stderr } = await world.exec(target, ['sh', '-c', script])
  if (exitCode !== 0) throw new FaultUnproven(`"${script}" failed in ${targetName(target)}: ${stderr.trim()}`)
  return stdout
}

/** Shell scripts that move a container's data away, test whether it is in place, and delete the moved data. */
export interface LostDiskScripts {
  readonly putAside: string
  readonly hasData: string
  readonly deleteOldData: string
}

/** Starts the targets. A container left running without its data by an interrupted injection is killed first. */
export async function startAfterDiskLoss(
  world: ReferenceWorld,
  targets: readonly Target[],
  scriptsOf: (target: Target) => LostDiskScripts,
): Promise<void> {
  const running = await runningContainerNames(world)
  for (const target of targets.filter((each) => running.has(targetName(each))))
    if ((await world.exec(target, ['sh', '-c', scriptsOf(target).hasData])).exitCode !== 0) await world.kill([target])
  await world.start(targets)
  await Promise.all(targets.map((target) => runShellScript(world, target, scriptsOf(target).deleteOldData)))
}
