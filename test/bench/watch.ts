// Measures the CPU and memory of the installed `watch` and its agent against Postgres with TLS. Needs Linux.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { tryReadFile } from '#util/files.ts'
import { repeat } from '#util/repeat.ts'
import { pause } from '#util/wait.ts'
import { startPostgresPair } from '#test/rigs/postgres-pair.ts'
import { installTarball } from '#test/rigs/tarball.ts'
import { startWatch } from '#test/rigs/watch-process.ts'

const readings = 6

/** Sums the CPU seconds and the resident megabytes, in which the shared Node binary counts twice. */
function usageOf(pids: readonly string[]) {
  const usage = { cpuS: 0, megabytes: 0, atS: performance.now() / 1000 }
  for (const pid of pids) {
    const fields = tryReadFile(`/proc/${pid}/stat`)?.split(') ')[1]!.split(' ') ?? []
    usage.cpuS += (Number(fields[11]) + Number(fields[12])) / 100
    usage.megabytes += (Number(fields[21] ?? 0) * 4096) / 1e6
  }
  return usage
}

export async function benchWatch(rate: number, durationMs: number): Promise<void> {
  await using pair = await startPostgresPair()
  await installTarball(pair.folder)
  const program = join(pair.folder, 'bin/firedrill')
  using watch = startWatch([program, 'watch', pair.url(), '--yes', '--rate', `${rate}`], { cwd: pair.folder })
  await watch.untilPrinted(/answers/)
  const { pid } = watch.child
  const pids = `${pid} ${readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')}`.trim().split(' ')
  for (let reading = 1; reading <= readings; reading += 1) {
    const before = usageOf(pids)
    await pause(durationMs / readings)
    const { cpuS, atS, megabytes } = usageOf(pids)
    const cores = (cpuS - before.cpuS) / (atS - before.atS)
    console.log(`${(reading * durationMs) / readings / 1000} s: ${cores.toFixed(2)} cores, ${megabytes.toFixed(0)} MB`)
  }
  watch.child.kill('SIGINT')
  let peak = 0
  using _timer = repeat({ everyMs: 200 }, () => (peak = Math.max(peak, usageOf(pids).megabytes)))
  await watch.exitCode
  console.log(`final reads and report: at most ${peak.toFixed(0)} MB\n${watch.output()}`)
}
