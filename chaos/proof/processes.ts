// Lists and kills processes inside a container, using only /proc and a shell.
import { z } from 'zod'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { NothingToBreak } from '../fault.ts'
import { checkContainersRunning } from './containers.ts'

/** Identifies a process in a ledger entry. */
export const processIdentity = z.object({
  pid: z.number(),
  /** Start time in clock ticks since boot. Distinguishes processes that reuse a PID. */
  startedTicks: z.number(),
  /** The kernel's name for the process (`comm`), such as `node`. */
  name: z.string(),
  /** The command line, or the title that the process has set. */
  title: z.string(),
})
export type ProcessIdentity = Readonly<z.infer<typeof processIdentity>>

// One line each: pid, parent, state, start, name, title. The first line is the shell's own pid.
const listing = `echo $$
for folder in /proc/[0-9]*; do
  { IFS= read -r line <$folder/stat && IFS= read -r name <$folder/comm; } 2>/dev/null || continue
  set -- \${line##*) }
  printf '%s\\t%s\\t%s\\t%s\\t%s\\t%s\\n' \${folder#/proc/} $2 $1 \${20} "$name" "$(tr '\\0\\n\\t' '   ' <$folder/cmdline 2>/dev/null)"
done`

/** Kills the process $1 if it is still the one that started at $2. Prints the wall time in ms first. */
const killing = `IFS= read -r line </proc/$1/stat && pid=$1 && started=$2 && set -- \${line##*) } && [ \${20} = $started ] && date +%s%3N && kill -KILL $pid`

export function parseProcessList(text: string): readonly ProcessIdentity[] {
  const [own = '', ...lines] = text.split('\n')
  return lines.flatMap((line) => {
    const [pid = '', parent, state, started, name = '', title = ''] = line.split('\t')
    if (pid === '' || /^(docker-init|tini)$/.test(name) || pid === own || parent === own || state === 'Z') return []
    return [{ pid: Number(pid), startedTicks: Number(started), name, title: title.trim() }]
  })
}

/** Returns the oldest process whose name, program or command-line prefix matches `wanted`. */
export function findProcess(processes: readonly ProcessIdentity[], wanted: string): ProcessIdentity | null {
  const found = processes.filter((candidate) => isCalled(candidate, wanted))
  return found.toSorted((left, right) => left.startedTicks - right.startedTicks || left.pid - right.pid)[0] ?? null
}

/** The title that a server gives its workers: `SERVER: DUTY` or `SERVER: CLUSTER: DUTY`. SERVER may be redacted. */
export const workerTitle = /^([\w*]+): (?:\S+: )?(.*)$/

function isCalled({ name, title }: ProcessIdentity, wanted: string): boolean {
  const [, server, duty] = workerTitle.exec(title) ?? []
  const program = title.split(' ')[0]?.split('/').at(-1)
  if (name === wanted || program === wanted || title.startsWith(wanted)) return true
  return duty !== undefined && (duty.startsWith(wanted) || `${server}: ${duty}`.startsWith(wanted))
}

export class ContainerProcesses {
  readonly #world: ContainerWorld
  readonly #container: Target

  constructor(world: ContainerWorld, container: Target) {
    this.#world = world
    this.#container = container
  }

  /** Excludes an init process, zombies and the listing script. */
  async list(): Promise<readonly ProcessIdentity[]> {
    const { stdout } = await this.#world.execWithTools(this.#container, ['sh', '-c', listing])
    return parseProcessList(stdout)
  }

  /** @throws NothingToBreak if the container is not running or has no matching process */
  async find(wanted: string): Promise<ProcessIdentity> {
    const [world, container] = [this.#world, targetName(this.#container)]
    if ((await checkContainersRunning(world, [this.#container])) !== null)
      throw new NothingToBreak(`${container} is not running`)
    const processes = await this.list()
    const victim = findProcess(processes, wanted)
    // Titles are stored in the ledger and the journal. Redact after matching, because the password may be `postgres`.
    if (victim !== null) return { ...victim, title: world.redact(victim.title) }
    const titles = [...new Set(processes.map(({ title, name }) => world.redact(title).slice(0, 60) || name))].join('; ')
    throw new NothingToBreak(
      `no process matches ${JSON.stringify(wanted)} in ${container}. Running processes: ${titles === '' ? 'none' : quoteOutput(titles)}`,
    )
  }

  /** Does nothing if the process has already exited. @returns the wall time just before the signal in ms, or 0 if unknown */
  async kill({ pid, startedTicks }: ProcessIdentity): Promise<number> {
    const argv = ['sh', '-c', killing, 'sh', String(pid), String(startedTicks)]
    const { stdout } = await this.#world.execWithTools(this.#container, argv)
    return Number.parseInt(stdout, 10) || 0
  }
}
