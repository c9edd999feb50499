// Records a drill's environment: firedrill version, machine, Docker version and images.
import { arch, cpus, release, totalmem, type } from 'node:os'
import type { Environment } from '#schema/journal/journal.ts'
import { checkout, isInstalled, userName } from '#world/host/checkout.ts'
import { runProcess } from '#util/child-process.ts'
import { hasContainers, type RunningWorld } from '#world/running-world.ts'
import { targetName } from '#schema/topology/service.ts'
import manifest from '../../package.json' with { type: 'json' }

const gitTimeoutMs = 5000

/** Returns null if the folder is not a git repository or git is not installed. */
async function commitOf(folder: string): Promise<string | null> {
  const argv = ['git', '-C', folder, 'describe', '--always', '--dirty', '--abbrev=12', '--exclude=*'] as const
  const { exitCode, stdout } = await runProcess([...argv], { timeoutMs: gitTimeoutMs })
  return exitCode === 0 && stdout.trim() !== '' ? stdout.trim() : null
}

let commit: Promise<string | null> | undefined

export async function firedrillVersion(): Promise<Environment['firedrill']> {
  commit ??= isInstalled ? Promise.resolve(null) : commitOf(checkout)
  return { version: manifest.version, commit: await commit }
}

export async function describeEnvironment(world: RunningWorld, operator = userName()): Promise<Environment> {
  const cores = cpus()
  const [firedrill, docker, containers] = await Promise.all([
    firedrillVersion(),
    hasContainers(world) ? world.engine().catch(() => null) : null,
    world.containers().catch(() => []),
  ])
  return {
    name: hasContainers(world) ? `containers of world ${world.name}` : world.topology.environmentName,
    operator,
    firedrill,
    node: process.version,
    machine: {
      cpus: cores.length,
      cpuModel: cores[0]?.model ?? 'unknown',
      memoryBytes: totalmem(),
      kernel: `${type()} ${release()}`,
      arch: arch(),
    },
    docker,
    images: Object.fromEntries(
      containers
        .map((container) => [targetName(container), container.image] as const)
        .toSorted(([left], [right]) => (left < right ? -1 : 1)),
    ),
  }
}
