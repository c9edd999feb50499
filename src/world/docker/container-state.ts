// Docker serves its container list from a snapshot, which on Docker 28 can lag behind a completed `kill`.
import type Dockerode from 'dockerode'
import { waitUntil } from '#util/wait.ts'

const timeoutMs = 30_000

/**
 * Waits until the container list reports the same state as `inspect`, so that callers read their own changes.
 * @throws Error if the two still differ after 30 s
 */
export async function waitUntilListed(docker: Dockerode, container: Dockerode.Container): Promise<void> {
  const difference = async (): Promise<readonly string[]> => {
    const { Id, Name, State } = await container.inspect()
    const [listed] = await docker.listContainers({ all: true, filters: { id: [Id] } })
    return listed?.State === State.Status ? [] : [`${Name} is ${State.Status}, but Docker lists it as ${listed?.State}`]
  }
  const [stale] = await waitUntil(difference, timeoutMs, new AbortController().signal)
  if (stale !== undefined) throw new Error(`${stale}; restart Docker`)
}
