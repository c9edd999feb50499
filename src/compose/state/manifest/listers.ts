// Chooses the way in which a store's contents are listed: by its database's own client, through S3, or by a command.
import type { Contents } from '#databases/contents.ts'
import type { Target } from '#schema/topology/service.ts'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import type { ComposeWorld } from '../../health.ts'
import type { Definition } from '../../load/definition.ts'
import type { Instance } from '../../topology.ts'
import { urlOfStore } from '../store-mounts.ts'
import type { S3Login } from './buckets.ts'
import { lineFeed, splitRecords } from './records.ts'
import { canListStore, listStore, withForwardedPort } from './stores.ts'

/** @throws EnvironmentError if the server cannot be listed completely */
export type Lister = (world: ComposeWorld, server: Target, contents: Contents, signal: AbortSignal) => Promise<void>

function byCommand(name: string, command: string | readonly string[]): Lister {
  return async (world, server, contents, signal) => {
    contents.beginTable({ id: name, name, unit: 'line' })
    const receive = splitRecords(lineFeed, (bytes, start, end) => {
      if (end > start) contents.addRow(bytes, start, end)
    })
    const argv = typeof command === 'string' ? ['sh', '-c', command] : command
    const { exitCode, stderr } = await world.execStreaming(server, argv, { onOutput: receive, signal })
    // The last line may lack its end.
    receive(Buffer.of(lineFeed))
    // The standard output has the data, so it is never quoted.
    if (exitCode !== 0) throw new Error(lastLines(stderr, 3) || `the command failed with exit code ${exitCode}`)
  }
}

function throughS3(port: number, login: S3Login): Lister {
  return async (world, server, contents, signal) => {
    const { listBuckets } = await import('./buckets.ts')
    await withForwardedPort(world, server, port, (forwarded) => listBuckets(forwarded, login, contents, signal))
  }
}

function withExplanation(list: Lister): Lister {
  return (world, server, contents, signal) =>
    list(world, server, contents, signal).catch((error: unknown) => {
      throwIfInterrupted(signal)
      const reason = world.redact(messageOf(error))
      throw new EnvironmentError(`cannot list the data of ${server.service}: ${reason}`, { cause: error })
    })
}

/** Undefined if the topology gives no way to list this service's data. */
export function listerOf(definition: Definition, instance: Instance): Lister | undefined {
  const name = instance.duplicateOf ?? instance.source
  const { contents, port } = definition.settings.dependencies[name] ?? {}
  if (contents?.command !== undefined) return withExplanation(byCommand(name, contents.command))
  if (contents?.s3 !== undefined) return withExplanation(throughS3(port!, contents.s3))
  const url = urlOfStore(definition, instance)
  if (url === undefined || !canListStore(url)) return undefined
  return (world, server, receiver, signal) => listStore(world, server, url, receiver, signal)
}
