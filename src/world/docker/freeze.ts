// Pauses and unpauses a container. Both operations are idempotent.
import type Dockerode from 'dockerode'
import { messageOf } from '#util/errors.ts'
import { pollFor } from '#util/wait.ts'

/** Each attempt takes about a second. */
const maxFreezeAttempts = 5
const execStartTimeoutMs = 5000
const execPollMs = 10
const defaultCheckIntervalMs = 30_000
/** The times before and after a health check is due, in which a pause could meet its start. */
const checkMargin = { beforeMs: 250, afterMs: 1000 }

/** The container ID of each of this process's unfinished execs. */
const execs = new Map<Dockerode.Exec, string>()
const freezesById = new Map<string, Promise<unknown>>()
const thawedAtById = new Map<string, Date>()

/**
 * Calls `run`, which starts `exec`, once the container is no longer being paused. It also makes a later pause wait
 * until the exec has started, because pausing a process that runc is still starting can deadlock Docker.
 */
export async function guardExec<Result>(id: string, exec: Dockerode.Exec, run: () => Promise<Result>): Promise<Result> {
  while (freezesById.has(id)) await freezesById.get(id)?.catch(() => {})
  execs.set(exec, id)
  return run().finally(() => execs.delete(exec))
}

/**
 * Whether Docker is about to start the container's health check, or is starting it. Docker could then not resume a paused
 * container until the check has timed out. Its timer runs from the start, the previous check or the end of a pause.
 */
async function isCheckDue(container: Dockerode.Container): Promise<boolean> {
  const { State, Config } = await container.inspect()
  if (State.Status !== 'running' || !State.Health) return false
  const intervalMs = (Config.Healthcheck?.Interval ?? 0) / 1e6 || defaultCheckIntervalMs
  const timerStarts = [State.StartedAt, State.Health.Log?.at(-1)?.End, thawedAtById.get(container.id)]
  const dueMs = Math.max(...timerStarts.map((time) => new Date(time ?? 0).getTime())) + intervalMs
  // oxlint-disable-next-line no-restricted-properties -- Docker reports only times of day
  const leftMs = dueMs - Date.now()
  return leftMs < Math.min(checkMargin.beforeMs, intervalMs / 2) && leftMs > -checkMargin.afterMs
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
    await pollFor(async () => !(await isCheckDue(container)), execStartTimeoutMs, execPollMs)
    try {
      await unlessIn(container, 'paused', container.pause())
      return
    } catch (error) {
      if (left <= 1 || !messageOf(error).includes('unable to freeze')) throw error
    }
  }
}

export async function thaw(container: Dockerode.Container): Promise<void> {
  await unlessIn(
    container,
    'running',
    container.unpause().then(() => thawedAtById.set(container.id, new Date())),
  )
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
