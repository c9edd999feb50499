// Runs the CPU monitor (src/containers/cpu-monitor/) in a temporary container.
import { type Duplex, PassThrough } from 'node:stream'
import type Dockerode from 'dockerode'
import { cpuShares } from '#schema/topology/capacity.ts'
import { type CpuReading, cpuReading } from '#schema/record/cpu-wait.ts'
import { roleLabel } from '#schema/world/labels.ts'
import { jsonText } from '#util/config.ts'
import { onLines } from '#util/lines.ts'
import { withTimeout } from '#util/wait.ts'
import { creationIdLabel, worldLabel } from './world-containers.ts'

const cgroupFolder = '/run/cgroup'
/** An ID that Debian and systemd leave unassigned, so that the monitor can signal or trace none of the host's processes. */
const unusedUser = '65533:65533'
const stopWithinMs = 3000
const readingLine = jsonText.pipe(cpuReading)

/**
 * Resolves when the monitor is ready or has failed. Disposing of the result stops it after a last reading.
 * @param wan the world's WAN or uplink on this host, whose image and parent cgroup the monitor uses
 * @throws Error if Docker refuses the container, as it does with remapped user IDs
 */
export async function startCpuMonitor(
  docker: Dockerode,
  wan: Dockerode.Container,
  onReading: (reading: CpuReading) => void,
): Promise<AsyncDisposable> {
  const { Image, Config, HostConfig } = await wan.inspect()
  const { [worldLabel]: world = '', [creationIdLabel]: creationId = '' } = Config.Labels
  const hostAccess = {
    PidMode: 'host',
    CgroupnsMode: 'host',
    Mounts: [{ Type: 'bind' as const, Source: '/sys/fs/cgroup', Target: cgroupFolder, ReadOnly: true }],
  }
  const monitor = await docker.createContainer({
    Image,
    Cmd: ['node', 'src/containers/cpu-monitor/main.cjs', cgroupFolder],
    User: unusedUser,
    Labels: { [worldLabel]: world, [creationIdLabel]: creationId, [roleLabel]: 'job' },
    // Docker closes the input when this process dies, so the monitor cannot outlive it.
    OpenStdin: true,
    StdinOnce: true,
    HostConfig: {
      ...hostAccess,
      AutoRemove: true,
      CgroupParent: HostConfig.CgroupParent,
      CpuShares: cpuShares.wan,
      NetworkMode: 'none',
      CapDrop: ['ALL'],
      SecurityOpt: ['no-new-privileges'],
      ReadonlyRootfs: true,
      LogConfig: { Type: 'none', Config: {} },
    },
  })
  const stream = (await monitor.attach({ stream: true, hijack: true, stdin: true, stdout: true })) as Duplex
  const closed = new Promise((resolve) => stream.on('error', resolve).once('end', resolve).once('close', resolve))
  const ready = Promise.withResolvers<void>()
  const output = new PassThrough()
  docker.modem.demuxStream(stream, output, output)
  onLines(output, (line) => {
    ready.resolve()
    const { data: reading } = readingLine.safeParse(line)
    if (reading !== undefined) onReading(reading)
  })
  await monitor.start().catch((error: unknown) => {
    stream.destroy()
    throw error
  })
  await Promise.race([ready.promise, closed])
  return {
    async [Symbol.asyncDispose]() {
      stream.end()
      await withTimeout(closed, stopWithinMs, 'the CPU monitor did not stop').catch(() => stream.destroy())
    },
  }
}
