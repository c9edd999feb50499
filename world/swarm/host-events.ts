// Merges the Docker events of a world's hosts, on the hub's wall clock.
import { remoteHostsOf } from '#protocol/hosts.ts'
import { type EventSource, followEvents } from '../docker/docker-events.ts'
import type { DockerEvent, EventStream, RunningWorld } from '../running-world.ts'
import { readHostEstimates } from '../wan-calls.ts'
import { readHost } from './host-client.ts'

/** A stream that lacks a host closes after this time, so that its reader reopens it. */
const incompleteForMs = 5000
/** A replayed event must keep its time, because readers detect duplicates by it. Only a larger change is followed. */
const offsetToleranceMs = 10
const offsetsMs = new Map<string, number>()

export async function followHostEvents(
  world: EventSource & RunningWorld,
  sinceMs: number | null,
  onEvent: (event: DockerEvent) => void,
): Promise<EventStream> {
  for (const [host, { wallOffsetMs }] of Object.entries((await readHostEstimates(world)).hosts))
    if (Math.abs((offsetsMs.get(host) ?? Infinity) - wallOffsetMs) > offsetToleranceMs)
      offsetsMs.set(host, wallOffsetMs)
  const local = await followEvents(world, sinceMs, onEvent)
  const remote = remoteHostsOf(world.topology).map(async ({ name }) => {
    const offsetMs = offsetsMs.get(name)
    if (offsetMs === undefined) return null
    const convert = (event: DockerEvent): void => onEvent({ ...event, wallMs: event.wallMs - offsetMs })
    const since = sinceMs === null ? null : sinceMs + offsetMs
    const docker = await readHost(world.docker, name, (own) => own.ping().then(() => own)).catch(() => null)
    return docker && followEvents(world, since, convert, docker).catch(() => null)
  })
  const streams = [local, ...(await Promise.all(remote))]
  const close = (): void => {
    for (const stream of streams) stream?.close()
  }
  if (streams.includes(null)) setTimeout(close, incompleteForMs).unref()
  return { closed: Promise.race(streams.flatMap((stream) => stream?.closed ?? [])).then(close), close }
}
