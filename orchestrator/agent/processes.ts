// Processes of the container, as /proc shows them: what is left of Postgres, and how often one has gone to sleep.
import { readdirSync, readFileSync } from 'node:fs'
import { type Cluster, paths } from './paths.ts'
import { pause } from './waits.ts'

const names = new Set(['postgres', 'pg_rewind', 'pg_basebackup'])

function readOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return null
  }
}

/**
 * Whether a command line is of a process that works on the cluster. Postgres's own ones take a title with the cluster's name once they
 * know what they are; until then, as the first one and the programs that copy clusters, they name its folder.
 */
export function isOfCluster(commandLine: string, { name, folder }: Pick<Cluster, 'name' | 'folder'>): boolean {
  return commandLine.startsWith(`postgres: ${name}: `) || /^\/(agent|data)\b/.test(commandLine.split(folder)[1] ?? '')
}

function isPostgres(pid: string, cluster: Cluster): boolean {
  const stat = readOrNull(`/proc/${pid}/stat`)
  const match = stat === null ? null : /^\d+ \((.*)\) (\S)/s.exec(stat)
  if (match === null || !names.has(match[1] ?? '') || match[2] === 'Z') return false
  return isOfCluster(readOrNull(`/proc/${pid}/cmdline`) ?? '', cluster)
}

export function postgresProcesses(cluster: Cluster): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && isPostgres(name, cluster))
    .map(Number)
}

/**
 * Kills whatever is left of a cluster's Postgres and returns once none of it lives.
 * @throws Error if some of it can't be killed within `timeoutMs` (it hangs in the kernel: a broken disk)
 */
export async function killPostgres(cluster: Cluster, timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const left = postgresProcesses(cluster)
    if (left.length === 0) return
    if (performance.now() > deadline)
      throw new Error(
        `expected no process of Postgres to be left after ${timeoutMs} ms, saw ${left.join(', ')}; is the disk stuck?`,
      )
    for (const pid of left) sendSignal(pid, 'SIGKILL')
    await pause(5)
  }
}

/** A process that is gone already is no error. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** How often a process has gone to sleep of its own; 0 if it is gone. */
export function countSleeps(pid: number): number {
  const status = readOrNull(`/proc/${pid}/status`) ?? ''
  return Number(/^voluntary_ctxt_switches:\s+(\d+)$/m.exec(status)?.[1] ?? 0)
}

/** Within the container the agent gets the CPU first, since late heartbeats cause failovers; then the server; then bulk copies. */
const niceness = { server: 5, bulk: 15 }

/** The arguments of nice(1) that run one of Postgres's programs. The program keeps the process ID, and its children inherit the priority. */
export function niceArguments(work: keyof typeof niceness, program: string, options: readonly string[]): string[] {
  return ['-n', String(niceness[work]), `${paths.programs}/${program}`, ...options]
}
