// Reads the kernel's CPU accounting for containers, on cgroup v1 and v2. These files need no privileges.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseCpuTimes } from '../wan/cpu-times.ts'

/** The unit of times in /proc: USER_HZ is 100 on every architecture that Docker supports. */
const tickMs = 10
/** The process names of Docker's daemons. The kernel truncates a name to 15 characters. */
const engineNames = new Set(['dockerd', 'containerd', 'containerd-shim'])

export interface ContainerCounters {
  /** Includes the processes that have exited. */
  readonly cpuMs: number
  /**
   * The number of scheduler periods in which the container ran under a CPU quota, and of those in which it was
   * throttled.
   */
  readonly periods: number
  readonly throttledPeriods: number
}

/** Returns an empty string if the process or the cgroup has just ended. */
function read(...path: readonly string[]): string {
  try {
    return readFileSync(join(...path), 'utf8')
  } catch {
    return ''
  }
}

function statistic(cpuStat: string, name: string): number {
  return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(cpuStat)?.[1] ?? 0)
}

/** Sees the containers that have the same parent cgroup as this process. */
export class Kernel {
  readonly #proc: string
  /** The parent cgroup in the hierarchy of the `cpu` controller. */
  readonly #cpu: string
  /**
   * The parent cgroup in the hierarchy of the `cpuacct` controller; null on cgroup v2, which has only one hierarchy.
   */
  readonly #cpuacct: string | null
  #isEngine = new Map<string, boolean>()

  /** @param proc the host's /proc @param cgroups the host's /sys/fs/cgroup */
  constructor(proc: string, cgroups: string) {
    // Each line is ID:CONTROLLERS:PATH, and that of cgroup v2 names no controller (cgroups(7)).
    const lines = read(proc, 'self/cgroup').trim().split('\n')
    const parentIn = (controller: string): string | null => {
      const line = lines.map((text) => text.split(':')).find(([, names]) => names?.split(',').includes(controller))
      return line === undefined ? null : join(cgroups, controller, dirname(line.slice(2).join(':')))
    }
    this.#proc = proc
    this.#cpuacct = parentIn('cpuacct')
    const cpu = parentIn(this.#cpuacct === null ? '' : 'cpu')
    if (cpu === null) throw new Error('this host has no cgroup that accounts for CPU time')
    this.#cpu = cpu
  }

  machine(): { readonly cpus: number; readonly idleMs: number } {
    const stat = read(this.#proc, 'stat')
    return { cpus: stat.match(/^cpu\d/gm)?.length ?? 0, idleMs: parseCpuTimes(stat).idle * tickMs }
  }

  /** The cgroup of each running container, by ID. Its name is `ID`, or `docker-ID.scope` under systemd. */
  containers(): ReadonlyMap<string, string> {
    const cgroups = new Map<string, string>()
    for (const name of readdirSync(this.#cpu)) {
      const id = /[\da-f]{64}/.exec(name)?.[0]
      if (id !== undefined && [id, `docker-${id}.scope`].includes(name)) cgroups.set(id, name)
    }
    return cgroups
  }

  counters(cgroup: string): ContainerCounters {
    const stat = read(this.#cpu, cgroup, 'cpu.stat')
    const cpuMs =
      this.#cpuacct === null
        ? statistic(stat, 'usage_usec') / 1e3
        : Number(read(this.#cpuacct, cgroup, 'cpuacct.usage')) / 1e6
    return { cpuMs, periods: statistic(stat, 'nr_periods'), throttledPeriods: statistic(stat, 'nr_throttled') }
  }

  /** The total run-queue delay of each thread, by ID: the second field of schedstat (Linux, scheduler/sched-stats.rst). */
  threadWaitsMs(cgroup: string): ReadonlyMap<string, number> {
    const threads = read(this.#cpu, cgroup, this.#cpuacct === null ? 'cgroup.threads' : 'tasks').match(/\d+/g) ?? []
    const waitMsOf = (thread: string): number => Number(read(this.#proc, thread, 'schedstat').split(' ')[1] ?? 0) / 1e6
    return new Map(threads.map((thread) => [thread, waitMsOf(thread)]))
  }

  /** The total CPU time of each of Docker's daemons, by process ID. */
  engineCpuMs(): ReadonlyMap<string, number> {
    const ids = readdirSync(this.#proc).filter((name) => /^\d+$/.test(name))
    const isEngine = (id: string): boolean =>
      this.#isEngine.get(id) ?? engineNames.has(read(this.#proc, id, 'comm').trim())
    this.#isEngine = new Map(ids.map((id) => [id, isEngine(id)]))
    const cpuMsOf = (id: string): number => {
      // utime and stime (proc_pid_stat(5)).
      const ticks = read(this.#proc, id, 'stat').split(' ').slice(13, 15)
      return ticks.reduce((sum, field) => sum + Number(field), 0) * tickMs
    }
    return new Map(ids.filter(isEngine).map((id) => [id, cpuMsOf(id)]))
  }
}
