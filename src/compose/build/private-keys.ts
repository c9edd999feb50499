// Docker Desktop and similar engines show a bind-mounted file as owned by whichever user opens it. A copy has a single
// owner, so firedrill makes most copies accessible to all users instead. Postgres, MongoDB, Erlang and libpq reject a
// key file with such a mode, so a key keeps its mode and is given to the user that runs the service.
import { readFileSync } from 'node:fs'
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join, relative } from 'node:path'
import { pipeline } from 'node:stream/promises'
import type Dockerode from 'dockerode'
import { extract } from 'tar-fs'
import { isToolFolder, type Mounts } from './bind-mounts.ts'
import type { ComposeService } from '../load/compose-model.ts'
import { listFiles } from '../load/host-files.ts'
import { createIdleContainer, type Image, type Images } from './images.ts'
import { displayPath } from '../load/source-file.ts'

export interface PrivateKey {
  /** The real path on this machine. */
  readonly path: string
  readonly mode: number
  /** The user ID that owns the copy. */
  readonly owner: number
}

interface KeyUse {
  readonly path: string
  readonly mode: number
  readonly uid: number
  readonly service: string
  /** Whether the service's settings have the file's name, or the file is mounted individually. */
  readonly isNamed: boolean
}

interface KeySources {
  readonly services: ReadonlyMap<string, ComposeService>
  readonly mounts: Mounts
  readonly images: Images['services']
}

const rootId = 0
const groupAndOthers = 0o077
const maxKeyBytes = 64 * 1024
const keyName = /key[._-]?file|[._-]key$|erlang.?cookie|^\.?cookie$|pgpass/i

function hasPemKey(path: string): boolean {
  try {
    return readFileSync(path, 'latin1').includes('PRIVATE KEY-----')
  } catch {
    // The engine's file sharing cannot read it either, and the copy reports that.
    return false
  }
}

function* findKeyUses({ services, mounts }: KeySources): Generator<KeyUse> {
  const isSkipped = (folder: string): boolean => isToolFolder(folder) || mounts.emptied.includes(folder)
  for (const { service, source, path: mounted } of mounts.binds) {
    if (mounted === null) continue
    const { volumes, command, entrypoint, environment } = services.get(service)!
    const { target } = volumes.find((mount) => mount.source === source)!
    for (const { path, stats } of listFiles(mounted, isSkipped)) {
      if (!stats?.isFile() || (stats.mode & groupAndOthers) !== 0 || stats.size > maxKeyBytes) continue
      const name = basename(join(target, relative(mounted, path)))
      if (!keyName.test(name) && !keyName.test(basename(path)) && !hasPemKey(path)) continue
      const isNamed = path === mounted || JSON.stringify([command, entrypoint, environment]).includes(name)
      yield { path, mode: stats.mode & 0o777, uid: stats.uid, service, isNamed }
    }
  }
}

/** Undefined if the container has no such path. Reads only the start of the archive. */
async function ownerOfPath(container: Dockerode.Container, path: string): Promise<number | undefined> {
  const firstEntry = new AbortController()
  let owner: number | undefined
  const unpack = extract(tmpdir(), {
    ignore: (_name, header) => {
      owner ??= (header as { readonly uid?: number } | undefined)?.uid
      firstEntry.abort()
      return true
    },
  })
  await container
    .getArchive({ path })
    .then((archive) => pipeline(archive, unpack, { signal: firstEntry.signal }))
    .catch(() => {})
  return owner
}

/** Undefined if the container has no such account, in which case Docker refuses to start the service. */
async function idOfAccount(container: Dockerode.Container, name: string): Promise<number | undefined> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-'))
  const unpack = extract(folder.path, { ignore: (_name, header) => header?.type !== 'file' })
  const accounts = await container
    .getArchive({ path: '/etc/passwd' })
    .then((archive) => pipeline(archive, unpack))
    .then(() => readFile(join(folder.path, 'passwd'), 'utf8'))
    .catch(() => '')
  const account = accounts.split('\n').find((line) => line.startsWith(`${name}:`))
  return account === undefined ? undefined : Number(account.split(':')[2])
}

/**
 * The ID of the user that runs a service; undefined for root. Many images start as root and then switch to the owner of
 * their data folder.
 */
async function findUserId(docker: Dockerode, image: Image, service: ComposeService): Promise<number | undefined> {
  const container = await createIdleContainer(docker, image)
  try {
    const { User, Volumes, WorkingDir } = (await container.inspect()).Config
    const [user = ''] = String((service['user'] as string | number | undefined) ?? User).split(':')
    if (!['', 'root', '0'].includes(user)) return /^\d+$/.test(user) ? Number(user) : await idOfAccount(container, user)
    for (const folder of [...Object.keys(Volumes ?? {}), WorkingDir].filter((path) => path.length > 1)) {
      const owner = await ownerOfPath(container, folder)
      if (owner !== undefined && owner !== rootId) return owner
    }
    return undefined
  } finally {
    await container.remove({ v: true })
  }
}

/**
 * Finds the mounted key files that only their owner can read. A key that services need under several user IDs is
 * omitted, because its copy cannot stay private.
 */
export async function findPrivateKeys(docker: Dockerode, sources: KeySources): Promise<readonly PrivateKey[]> {
  const uses = [...findKeyUses(sources)]
  const userIds = new Map<string, number | undefined>()
  for (const service of new Set(uses.map((use) => use.service)))
    userIds.set(service, await findUserId(docker, sources.images[service]!, sources.services.get(service)!))
  return [...Map.groupBy(uses, ({ path }) => path)].flatMap(([path, usesOfKey]) => {
    const named = usesOfKey.filter(({ isNamed }) => isNamed)
    const readers = new Set((named.length > 0 ? named : usesOfKey).flatMap(({ service }) => userIds.get(service) ?? []))
    if (readers.size > 1) return []
    const { mode, uid } = usesOfKey[0]!
    // If no service runs as a non-root user, root gets the key. An original owner other than the calling user is kept,
    // because it was chosen on purpose.
    const [owner = uid === process.getuid?.() ? rootId : uid] = readers
    return { path, mode, owner }
  })
}

/** A hint for a service that cannot use a mounted file. */
export function describeAccess(keys: readonly PrivateKey[]): string {
  const rule = 'On this Docker engine, firedrill opens its copies of the mounted files to all users'
  if (keys.length === 0)
    return `${rule}. It exempts a private key only if the original has mode 0600, and its services run as one user.`
  const owners = keys.map(({ path, owner }) => `${displayPath(path)} (user ${owner})`).join(', ')
  return `${rule}, except these keys: ${owners}. If the service runs as another user, set "user" in the compose file.`
}
