// Pauses and unpauses a container. Both operations are idempotent.
import type Dockerode from 'dockerode'
import { messageOf } from '#runtime/errors.ts'

/** Each attempt takes about a second. */
const maxFreezeAttempts = 5

/** Retries, because freezing fails under cgroup v1 if a process is busy in the kernel at that moment. */
export async function freeze(container: Dockerode.Container): Promise<void> {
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

/** Ignores the error if the container is in the wanted state. Docker uses one status code for paused and dead. */
async function unlessIn(container: Dockerode.Container, wanted: string, work: Promise<unknown>): Promise<void> {
  try {
    await work
  } catch (error) {
    if ((await container.inspect()).State.Status !== wanted) throw error
  }
}
