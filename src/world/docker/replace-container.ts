// Replaces a stopped container with a new one from its image, as `docker compose up --force-recreate` does.
import type Dockerode from 'dockerode'
import { isWithin } from '#schema/nanoseconds.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { createFromSpec, specOf } from '../reset/container-spec.ts'
import type { LogRequest } from '../running-world.ts'
import { streamLog } from './log-stream.ts'
import { firstCreationLabel, firstImageLabel, firstImageOf } from './world-containers.ts'

/** The end of the old container's log that is kept. A drill compares later errors with those before its fault. */
const keptLog = { spanMs: 600_000, maxLines: 10_000, readWithinMs: 20_000 }

interface LogLine {
  readonly wallMs: number
  readonly text: string
}

/** Whether a container uses the volumes or a namespace of another one, or lends its own. Docker records that by ID. */
export function sharesContainer(
  own: Dockerode.ContainerInspectInfo,
  neighbors: readonly Dockerode.ContainerInspectInfo[],
): boolean {
  const referencesOf = ({ HostConfig }: Dockerode.ContainerInspectInfo): readonly string[] => [
    ...((HostConfig.VolumesFrom as string[] | null) ?? []),
    ...[HostConfig.PidMode ?? '', HostConfig.IpcMode ?? ''].filter((mode) => mode.startsWith('container:')),
  ]
  return referencesOf(own).length > 0 || neighbors.flatMap(referencesOf).some((text) => text.includes(own.Id))
}

async function readLastLines(container: Dockerode.Container, endMs: number): Promise<readonly LogLine[]> {
  const lines: LogLine[] = []
  const onLine = (wallMs: number, text: string): void => {
    if (lines.push({ wallMs, text }) > 2 * keptLog.maxLines) lines.splice(0, keptLog.maxLines)
  }
  const signal = AbortSignal.timeout(keptLog.readWithinMs)
  // Logging may be disabled, which the readers of the new container's log report.
  await streamLog(container, { fromMs: endMs - keptLog.spanMs, toMs: endMs + 1000, signal, onLine }).catch(() => {})
  return lines
}

export class ContainerReplacer {
  /** The last lines of the removed containers, by `targetName`. Docker deletes a log with its container. */
  readonly #formerLogs = new Map<string, readonly LogLine[]>()

  /** The new container is not started. It has the same volumes, because all volumes of a world have names. */
  async replace(docker: Dockerode, container: Dockerode.Container, target: Target): Promise<void> {
    const original = await container.inspect()
    const image = firstImageOf(original)
    // Fail while the old container still exists.
    await docker.getImage(image).inspect()
    const lines = await readLastLines(container, Date.parse(original.State.FinishedAt))
    const { [firstCreationLabel]: _created, [firstImageLabel]: _image, ...Labels } = original.Config.Labels
    await container.remove()
    const name = targetName(target)
    this.#formerLogs.set(name, [...(this.#formerLogs.get(name) ?? []), ...lines].slice(-keptLog.maxLines))
    await createFromSpec(docker, specOf({ ...original, Config: { ...original.Config, Labels } }, image))
  }

  replayLog(target: Target, { fromMs, toMs, onLine }: LogRequest): void {
    for (const { wallMs, text } of this.#formerLogs.get(targetName(target)) ?? [])
      if (isWithin(wallMs, { fromMs, toMs })) onLine(wallMs, text)
  }
}
