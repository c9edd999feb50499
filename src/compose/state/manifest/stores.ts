// Lists everything that a database server has stored, and compares two manifests of a store.
import type { Contents, Definition, ListedServer } from '#databases/contents.ts'
import { databaseOf, requireScheme } from '#databases/registry.ts'
import { parseDatabaseUrl } from '#databases/url.ts'
import type { ChangedDefinition, ComparedStore } from '#schema/record/manifests.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { lastLines } from '#util/child-process.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { throwIfInterrupted } from '#util/wait.ts'
import type { ComposeWorld } from '../../health.ts'
import { compareTables, isRecomputed } from './compare-tables.ts'
import { lineFeed, splitRecords } from './records.ts'
import type { DefinitionDigest, StoreManifest } from './store-manifest.ts'

export function canListStore(url: string): boolean {
  const { database, namesMonitors } = requireScheme(parseDatabaseUrl(url).scheme)
  return database.loadContents !== undefined && !namesMonitors
}

export async function withForwardedPort(
  { gateway }: ComposeWorld,
  server: Target,
  port: number,
  work: (forwarded: number) => Promise<void>,
): Promise<void> {
  const forwarded = await gateway.forward(targetName(server), port)
  await using _port = { [Symbol.asyncDispose]: () => forwarded.close() }
  await work(forwarded.port)
}

/**
 * @param url only its user, password, port and database matter, because `server` names the container
 * @throws EnvironmentError if the server cannot be listed completely
 */
export async function listStore(
  world: ComposeWorld,
  server: Target,
  url: string,
  contents: Contents,
  signal: AbortSignal,
): Promise<void> {
  const stream: ListedServer['stream'] = async ({ argv, variables }, onLine) => {
    const { exitCode, stderr } = await world.execStreaming(server, argv, {
      variables: Object.entries(variables).map((pair) => pair.join('=')),
      onOutput: splitRecords(lineFeed, onLine),
      signal,
    })
    if (exitCode === 0) return
    // The standard output has rows, so it is never quoted.
    throw new EnvironmentError(lastLines(stderr, 3) || `${argv[0]} is missing, or failed with exit code ${exitCode}`)
  }
  const parsed = parseDatabaseUrl(url)
  const listContents = await databaseOf(parsed.scheme).loadContents?.()
  if (listContents === undefined) throw new EnvironmentError(`firedrill cannot list the data of ${server.service}`)
  try {
    const withPort: ListedServer['withPort'] = (work) => withForwardedPort(world, server, parsed.hosts[0]!.port, work)
    await listContents({ url: parsed, stream, withPort }, contents)
  } catch (error) {
    throwIfInterrupted(signal)
    const reason = world.redact(messageOf(error)).replaceAll(/\s+/g, ' ').trim()
    throw new EnvironmentError(`cannot list the data of ${server.service}: ${reason}`, { cause: error })
  }
}

function findChange(before?: DefinitionDigest, after?: DefinitionDigest): ChangedDefinition['change'] | undefined {
  if (before?.parts.includes(null) || after?.parts.includes(null)) return undefined
  if (before === undefined) return 'added'
  if (after === undefined) return 'missing'
  const join = ({ parts }: DefinitionDigest): string => parts.map(String).toSorted().join()
  return join(before) === join(after) ? undefined : 'changed'
}

function compareDefinitions(before: StoreManifest, after: StoreManifest): readonly ChangedDefinition[] {
  const changed: ChangedDefinition[] = []
  function report({ label, name, tableId, parentId }: Definition, change: ChangedDefinition['change']): void {
    const isTableMissing = tableId !== undefined && !(before.tables.has(tableId) && after.tables.has(tableId))
    const isParentMissing =
      parentId !== undefined && !(before.definitions.has(parentId) && after.definitions.has(parentId))
    if (!isTableMissing && !isParentMissing) changed.push({ label, name, change })
  }
  for (const [id, definition] of new Map([...after.definitions, ...before.definitions])) {
    const change = findChange(before.definitions.get(id), after.definitions.get(id))
    if (change !== undefined) report(definition, change)
  }
  for (const [id, sequence] of before.sequences)
    if ((after.sequences.get(id) ?? sequence).position < sequence.position) report(sequence, 'behind')
  return changed
}

export async function compareStores(before: StoreManifest, after: StoreManifest): Promise<ComparedStore> {
  const compared: ComparedStore = {
    tables: await compareTables(before, after),
    definitionCount: before.definitions.size,
    definitions: compareDefinitions(before, after),
  }
  const recomputed = [...after.tables.values()].filter((table) => isRecomputed(before, after, table))
  if (recomputed.length > 0) compared.recomputed = recomputed.map(({ name }) => name)
  if (Math.max(before.lastJobMs, after.lastJobMs) >= Math.min(before.startMs, after.startMs))
    compared.hasRunOwnJobs = true
  return compared
}
