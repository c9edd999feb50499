// Pauses and unpauses a container. Both operations are idempotent.
import type Dockerode from 'dockerode'
import { messageOf } from '#util/errors.ts'
import { pollFor } from '#util/wait.ts'

/** Each attempt takes about a second. */
const maxFreezeAttempts = 5
const execStartTimeoutMs = 5000
const execPollMs = 10

/** The container ID of each of this process's unfinished execs. */
const execs = new Map<Dockerode.Exec, string>()
const freezesById = new Map<string, Promise<unknown>>()

/**
 * Calls `run`, which starts `exec`, once the container is no longer being paused. It also makes a later pause wait
 * until the exec has started, because pausing a process that runc is still starting can deadlock Docker.
 */
export async function guardExec<Result>(id: string, exec: Dockerode.Exec, run: () => Promise<Result>): Promise<Result> {
  while (freezesById.has(id)) await freezesById.get(id)?.catch(() => {})
  execs.set(exec, id)
  return run().finally(() => execs.delete(exec))
}

export function freeze(container: Dockerode.Container): Promise<void> {
  const hasStarted = async (exec: Dockerode.Exec): Promise<boolean> =>
    !execs.has(exec) || (await exec.inspect()).Pid > 0
  const starts = [...execs]
    .filter(([, id]) => id === container.id)
    .map(([exec]) => pollFor(() => hasStarted(exec), execStartTimeoutMs, execPollMs))
  const freezing = Promise.allSettled(starts)
    .then(() => pause(container))
    .finally(() => freezesById.delete(container.id))
  freezesById.set(container.id, freezing)
  return freezing
}

/** Retries, because freezing fails under cgroup v1 if a process is busy in the kernel at that moment. */
async function pause(container: Dockerode.Container): Promise<void> {
  for (let left = maxFreezeAttempts; ; left -= 1) {
    try {
      await unlessIn(container, 'paused', container.pause())
      return
    } catch (error) {
      if (left <= 1 || !messageOf(error).includes('unable to freeze')) throw error
    }
  }
}

export function thaw(container: Dockerode.Container): Promise<void> {
  return unlessIn(container, 'running', container.unpause())
}

/**
 * Ignores the error if the container is already in the wanted state. The state must be inspected, because Docker
 * returns the same status code for a paused container and a dead one.
 */
async function unlessIn(container: Dockerode.Container, wanted: string, work: Promise<unknown>): Promise<void> {
  try {
    await work
  } catch (error) {
    if ((await container.inspect()).State.Status !== wanted) throw error
  }
}
