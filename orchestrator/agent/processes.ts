// Finds, signals and inspects Postgres processes through /proc.
import { readdirSync } from 'node:fs'
import { pollUntil } from '#util/wait.ts'
import { tryReadFile } from '#util/files.ts'
import { type Cluster, paths } from './paths.ts'

const names = new Set(['postgres', 'pg_rewind', 'pg_basebackup'])

/**
 * Postgres child processes show the cluster name in their title once initialized. Before that, their command line
 * contains the cluster's directory, as do those of the postmaster, pg_rewind and pg_basebackup.
 */
export function belongsToCluster(commandLine: string, { name, folder }: Pick<Cluster, 'name' | 'folder'>): boolean {
  return commandLine.startsWith(`postgres: ${name}: `) || /^\/(agent|data)\b/.test(commandLine.split(folder)[1] ?? '')
}

function isPostgres(pid: string, cluster: Cluster): boolean {
  const stat = tryReadFile(`/proc/${pid}/stat`)
  const match = stat === null ? null : /^\d+ \((.*)\) (\S)/s.exec(stat)
  if (match === null || !names.has(match[1] ?? '') || match[2] === 'Z') return false
  return belongsToCluster(tryReadFile(`/proc/${pid}/cmdline`) ?? '', cluster)
}

export function postgresProcesses(cluster: Cluster): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && isPostgres(name, cluster))
    .map(Number)
}

/**
 * Kills all of a cluster's Postgres processes and waits for them to exit.
 * @throws Error if a process survives `timeoutMs`, typically because it is blocked on a failed disk
 */
export async function killPostgres(cluster: Cluster, timeoutMs: number): Promise<void> {
  const killAll = (): readonly number[] => {
    const pids = postgresProcesses(cluster)
    for (const pid of pids) sendSignal(pid, 'SIGKILL')
    return pids
  }
  const left = await pollUntil(killAll, (pids) => pids.length === 0, timeoutMs, 5)
  if (left.length > 0)
    throw new Error(
      `Postgres processes ${left.join(', ')} are still running ${timeoutMs} ms after SIGKILL; check whether the disk is stuck`,
    )
}

/** Ignores a process that has already exited. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** The number of voluntary context switches of a process; 0 if it has exited. */
export function countSleeps(pid: number): number {
  const status = tryReadFile(`/proc/${pid}/status`) ?? ''
  return Number(/^voluntary_ctxt_switches:\s+(\d+)$/m.exec(status)?.[1] ?? 0)
}

/**
 * Within the container the agent gets the CPU first, since late heartbeats cause failovers; then the server; then bulk
 * copies.
 */
const niceness = { server: 5, bulk: 15 }

/**
 * The arguments of nice(1) that run one of Postgres's programs. The program keeps the process ID, and its children
 * inherit the priority.
 */
export function niceArguments(work: keyof typeof niceness, program: string, options: readonly string[]): string[] {
  return ['-n', String(niceness[work]), `${paths.programs}/${program}`, ...options]
}
