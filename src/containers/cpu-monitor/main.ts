// Usage: node main.ts CGROUP_FOLDER
// Prints an empty line when it is ready, and then a `CpuReading` every second. It exits when its standard input is
// closed, which happens when the drill ends.
import { monotonicNs } from '#util/clock.ts'
import { repeat } from '#util/repeat.ts'
import { Kernel } from './kernel.ts'
import { readingBetween, takeSnapshot } from './monitor.ts'

const kernel = new Kernel('/proc', process.argv[2]!)
let previous = takeSnapshot(kernel, monotonicNs())

function report(): void {
  const current = takeSnapshot(kernel, monotonicNs(), previous)
  process.stdout.write(`${JSON.stringify(readingBetween(previous, current))}\n`)
  previous = current
}

repeat({ everyMs: 1000, unref: true }, report)
process.stdin.on('end', report).resume()
process.stdout.write('\n')
