// Measures one manifest or reference program: CONTAINER manifest URL|PATH, or CONTAINER program ARGUMENTS...
import assert from 'node:assert/strict'
import Dockerode from 'dockerode'
import { compareFiles } from '#compose/state/manifest/files.ts'
import { sum } from '#util/distribution.ts'
import { streamFromContainer } from '#world/docker/exec-stream.ts'
import { openManifests } from '#test/rigs/manifests.ts'

export interface Usage {
  readonly seconds: number
  /** The CPU time of this process and of the containers, without that of Docker itself. */
  readonly cpuSeconds: number
  readonly peakMb: number
  /** The rows or files of a manifest. */
  readonly count: number
}

async function readCpuSeconds(container: Dockerode.Container): Promise<number> {
  const statistics = await container.stats({ stream: false, 'one-shot': true })
  return statistics.cpu_stats.cpu_usage.total_usage / 1e9
}

/** Reads the CPU time of each temporary container just before its removal. */
class MeteredDocker extends Dockerode {
  temporaryCpuSeconds = 0

  override getContainer(id: string): Dockerode.Container {
    const container = super.getContainer(id)
    const remove = container.remove.bind(container)
    container.remove = async (options?: object) => {
      this.temporaryCpuSeconds += await readCpuSeconds(container)
      await remove(options)
    }
    return container
  }
}

const [name = '', kind, ...argv] = process.argv.slice(2)
const [source = ''] = argv
const docker = new MeteredDocker()
const container = docker.getContainer(name)
using manifests = openManifests(docker)

/** Returns the number of rows or files that it has listed. */
async function runSubject(): Promise<number> {
  if (kind === 'program') {
    // As in `docker exec CONTAINER pg_dumpall >/dev/null`, the output leaves the container.
    const request = { onOutput: () => {}, signal: new AbortController().signal }
    const { exitCode, stderr } = await streamFromContainer(container, argv, request)
    assert.equal(exitCode, 0, stderr)
    return 0
  }
  if (source.startsWith('/')) {
    const files = await manifests.ofFiles(name, [source])
    // Counting takes a comparison, which the results therefore include.
    return sum((await compareFiles(files, files, [source])).map(({ total }) => total))
  }
  const { tables } = await manifests.ofStore(name, source)
  return sum([...tables.values()].map((table) => table.count))
}

const earlierCpuSeconds = await readCpuSeconds(container)
const earlierUsage = process.cpuUsage()
const startMs = performance.now()
const count = await runSubject()
const seconds = (performance.now() - startMs) / 1000
const { user, system } = process.cpuUsage(earlierUsage)
const containerCpuSeconds = (await readCpuSeconds(container)) - earlierCpuSeconds + docker.temporaryCpuSeconds
const usage: Usage = {
  seconds,
  cpuSeconds: (user + system) / 1e6 + containerCpuSeconds,
  peakMb: process.resourceUsage().maxRSS / 1000,
  count,
}
console.log(JSON.stringify(usage))
