// Runs `firedrill watch` in the background.
import assert from 'node:assert/strict'
import { spawn, type SpawnOptionsWithoutStdio } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { operation, type Operation } from '#schema/load/operation.ts'
import { tryReadFile } from '#util/files.ts'
import { pollFor } from '#util/wait.ts'

/** @param options `cwd` receives the folder `drills` */
export function startWatch(
  [program, ...argv]: readonly [string, ...string[]],
  options: SpawnOptionsWithoutStdio & { readonly cwd: string },
) {
  const child = spawn(program, argv, options)
  const folder = join(options.cwd, 'drills/latest')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)))
  function recorded(): readonly Operation[] {
    const lines = (tryReadFile(join(folder, 'ops.ndjson')) ?? '').split('\n').slice(0, -1)
    return lines.map((line) => operation.parse(JSON.parse(line)))
  }
  const acks = () => recorded().filter(({ outcome }) => outcome === 'ok')
  async function until(isReached: () => boolean): Promise<void> {
    await pollFor(async () => child.exitCode !== null || isReached(), 120_000)
    assert.ok(isReached(), output)
  }
  return {
    child,
    folder,
    acks,
    output: () => output,
    exitCode: once(child, 'close').then(([code]) => code as number | null),
    untilPrinted: (pattern: RegExp) => until(() => pattern.test(output)),
    /** Waits until `count` operations that are sent from now on have succeeded and are on disk. */
    untilAcked(count: number) {
      const nowNs = process.hrtime.bigint()
      return until(() => acks().filter(({ intendedNs }) => BigInt(intendedNs) > nowNs).length >= count)
    },
    /** Waits until no earlier operation is still in flight. The load of a killed watch ends at the first that is. */
    untilComplete() {
      const last = Math.max(...recorded().flatMap(({ seq, probe }) => (probe ? [] : seq)))
      return until(() => recorded().filter(({ seq }) => seq <= last).length > last)
    },
    [Symbol.dispose]: () => void child.kill('SIGKILL'),
  }
}
