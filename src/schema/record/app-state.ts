// A comparison of an app's pages, files and stores before and after other containers or a restored store took over. The
// record contains the masked text of pages, but neither the contents of a container's files nor their digests.
import { z } from 'zod'
import { pageFacts } from '../load/page.ts'
import { restEvidence } from './manifests.ts'
import { regionName } from '../topology/sites.ts'

const comparedPage = z.object({
  /** A redacted path, or the name of one of the workload's requests. */
  name: z.string(),
  /** The responses from before the move. The workload wrote once more before the last one. */
  before: z.array(pageFacts).readonly(),
  /** The last attempt after the move, with a new login if the old one did not suffice. */
  after: pageFacts,
  /** Set if the page needed a new login. This is a further attempt with the old login, made afterwards. */
  withOldLogin: pageFacts.optional(),
  /** The locations of the folders that lack a file whose name appears in the page's path. */
  namedFolders: z.array(z.string()).readonly().optional(),
})
export type ComparedPage = z.infer<typeof comparedPage>

/** A page that stopped working before any fault, or a link that led to no page and then vanished. */
const droppedPage = z.object({
  name: z.string(),
  /** The response during the crawl. If that was a page, the responses after the crawl follow. */
  responses: z.array(pageFacts).readonly(),
  /** Set if a page linked to it during the crawl, and none did afterwards. */
  isUnlinked: z.boolean(),
})
export type DroppedPage = z.infer<typeof droppedPage>

const fileCounts = z.object({
  /** The number of files that were compared. */
  total: z.int(),
  /** True if the folder's mount has too many files, so that only the newest were compared. */
  isPartial: z.boolean(),
  /** The number of files that the successor lacks. */
  missing: z.int(),
  /** The number of files that are present, but have other contents. */
  different: z.int(),
  /** The number of missing files that are older than a periodic copy may be. */
  overdue: z.int(),
  /**
   * The number of files that were written in this world, and that the successor has with the same contents and time. A
   * file that both sides generate has two different times.
   */
  arrived: z.int(),
  /** The number of missing or different files that hold a key of the workload, or equal an uploaded file. */
  written: z.int().optional(),
  /** The age of the oldest missing or different file when the files were listed; 0 if there is none. */
  oldestLostMs: z.number(),
})
export type FileCounts = z.infer<typeof fileCounts>

/** The files that a folder gained in the drill, before a failover. Times are in ms from the origin. */
const newFiles = z.object({
  /** Their number at `listedMs`. */
  count: z.int(),
  listedMs: z.number(),
  /** The time of the newest one that the successor has; 0 if it has none. */
  receivedMs: z.number(),
  /** The time by which the fault had taken effect. */
  faultMs: z.number(),
})

const takeover = {
  /** The successor's region. */
  region: regionName,
  /** Whether the replica accepts writes, or the dump was loaded. Absent if the successor did not answer. */
  hasTakenOver: z.boolean().optional(),
}

/** The way in which a part's data reaches its successor. */
const transfer = z.discriminatedUnion('method', [
  z.object({ method: z.literal('none') }),
  z.object({ method: z.literal('copy'), intervalMs: z.number() }),
  /** The steps of a backup, which are firedrill's dumps unless `isOwn` is set. */
  z.object({ method: z.literal('backup'), intervalMs: z.number(), region: regionName, isOwn: z.boolean() }),
  /** Only earlier releases recorded this method. */
  z.object({ method: z.literal('dump'), intervalMs: z.number(), ...takeover }),
  z.object({ method: z.literal('replica'), ...takeover }),
])
export type Transfer = z.infer<typeof transfer>

/** A part of the stack that a move has displaced. */
const stateItem = z.object({
  /** A `table` lacks its rows: in a replica because it is unlogged, or after a restore. */
  kind: z.enum(['store', 'table', 'files', 'service']),
  /** The name that the service shares with its successor. */
  service: z.string(),
  /** The container that had the state, and the one that has replaced it. */
  holder: z.string(),
  successor: z.string().nullable(),
  /** Set for a store or a service if the container that should have replaced it does not run. */
  stoppedSuccessor: z.object({ name: z.string(), wasStarted: z.boolean() }).optional(),
  /** For a service without a successor, the services of other regions that replace no other. */
  possibleSuccessors: z.array(z.string()).readonly().optional(),
  /** Set for a service if its successor only runs the same program, with other variables or files. */
  hasOtherSettings: z.boolean().optional(),
  /** Absent for a service, and if only the user knows how the data is transferred. */
  transfer: transfer.optional(),
  /** A folder, a single file, or the name of a table. */
  path: z.string().optional(),
  /**
   * Where the files are. A `file` is mounted alone. The service cannot write to the `output` of a job. A `shared` volume
   * is outside the regions. The `container` itself loses its files at every deployment.
   */
  place: z.enum(['volume', 'file', 'output', 'shared', 'container']).optional(),
  /** Absent if the files could not be listed. */
  files: fileCounts.optional(),
  newFiles: newFiles.optional(),
  /** For an empty volume, a folder with the same name that the app uses outside the volumes. */
  namesake: z.string().optional(),
  /** Only earlier releases recorded this key. It has the paths of running databases, which their copies could tear. */
  databases: z.array(z.string()).readonly().optional(),
  /**
   * The folder's entry with the most missing files, and its oldest file with other content, which is often a key. They
   * are redacted, but untrusted.
   */
  examples: z.object({ missing: z.string(), different: z.string() }).partial().optional(),
  /** Only records of 0.1.0 have the next three keys. This one marks a table whose rows may have been updated. */
  mayHaveChanged: z.boolean().optional(),
  /** The number of a table's rows that the user's commands updated or deleted. */
  changedRows: z.int().optional(),
  /** An index, constraint, trigger or sequence of a table that no longer works, such as `index users_pkey`. */
  brokenObject: z.string().optional(),
  /** The kind of a store, such as `redis`. It is also set for the store's other mounts. */
  product: z.string().optional(),
  /** Set for the store in which the drill looks up its writes. */
  isDatabase: z.boolean().optional(),
  /** Set for a store that the topology calls optional, unless its product is a database or a broker. */
  isOptionalCache: z.boolean().optional(),
  /** Set for the files of a server, which it rewrites as it likes. */
  isOfServer: z.boolean().optional(),
  /** For a store whose files have all its data, the mounts that a copy would need. */
  dataFolders: z.array(z.string()).readonly().optional(),
  /** Set for a store that firedrill could replicate. */
  isReplicable: z.boolean().optional(),
})
export type StateItem = z.infer<typeof stateItem>

/** An item's location, in the form of the topology's `copy`, `replicate` and `accept.parts`. */
export const locationOf = ({ service, path }: Pick<StateItem, 'service' | 'path'>): string =>
  path === undefined ? service : `${service}:${path}`

/** Whether a folder had no file before the move. In a partial listing, files may only have been too old to compare. */
export const isEmptyFolder = ({ files }: StateItem): boolean => files?.total === 0 && !files.isPartial

export const isCopied = (item: StateItem): boolean => item.transfer?.method === 'copy'

/** Whether only the team's own backup can bring a part to its successor. */
export const isInOwnBackup = ({ transfer }: StateItem): boolean => transfer?.method === 'backup' && transfer.isOwn

const stateComparison = z.object({
  /** The operator's latest command, if there was one. */
  command: z.string().optional(),
  /** False if the workload itself failed after the comparison, so that an outage can explain any broken page. */
  isServing: z.boolean(),
  /** Whether the workload logs in. */
  hasLogin: z.boolean(),
  /** Set if a new login failed. */
  loginError: z.string().optional(),
  pages: z.array(comparedPage).readonly(),
  items: z.array(stateItem).readonly(),
  /** Present in a case at rest. */
  atRest: restEvidence.optional(),
})
export type StateComparison = z.infer<typeof stateComparison>

export const appStateEvidence = z.object({
  /** One comparison after each takeover, such as a failover or a failback, in chronological order. */
  comparisons: z.array(stateComparison).readonly(),
  droppedPages: z.array(droppedPage).readonly().optional(),
  /** The pages were collected from the drill's origin until this time, before the load. */
  collectedMs: z.number().optional(),
  /** The stated pages that did not work even before the move. */
  failedPages: z.array(z.string()).readonly().optional(),
  /** With a real backup, the pages that had a server error even before the move. */
  serverErrorPages: z.array(z.string()).readonly().optional(),
  /** True if the app was too slow, or limited the request rate, to collect all pages that it links to. */
  isCutShort: z.boolean().optional(),
  /** Only records of 0.1.0 have the next two keys. These tables were too large for all their rows to be compared. */
  partialTables: z.array(z.string()).readonly().optional(),
  /** The tables in which a command's changes to the newer rows could not be told from those of the app. */
  busyTables: z.array(z.string()).readonly().optional(),
  /** The SQLite databases that failed their own check after the load. `path` and `finding` are untrusted. */
  damagedDatabases: z
    .array(z.object({ service: z.string(), path: z.string(), finding: z.string() }))
    .readonly()
    .optional(),
  /** Set if firedrill could not collect or compare the pages. */
  error: z.string().optional(),
})
export type AppStateEvidence = z.infer<typeof appStateEvidence>
