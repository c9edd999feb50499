// Proxy between the walreceiver, which connects to a Unix socket, and its replication source across the WAN.
//
// The proxy preserves rule 1. `cut` closes all connections synchronously, so no buffered data reaches Postgres afterwards.
// The walreceiver may still be writing earlier data, so the node waits for it to exit before reporting a position (cut.ts).
// A walreceiver that starts late either finds an empty service file or is disconnected by the proxy.
import { chown, mkdir, rm } from 'node:fs/promises'
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import type { TimelineNotice } from '#services/shared/reference/agent.ts'
import type { Region } from '#schema/topology/sites.ts'
import { nextTimeline, type NextTimeline, type StreamStart } from './core/replication-pipelining.ts'
import type { StreamRejection } from './core/decisions.ts'
import { WalreceiverProxyConnection } from './walreceiver-proxy.ts'
import type { Account } from './postgres-server.ts'
import { replicationStartup, type ReplicationSource } from './settings.ts'

/** A pre-opened connection is closed if it stays unused for this long. */
const unusedMs = 3000
/**
 * The walreceiver has no timeout until it streams (libpqrcv_PQexec), so the proxy applies one. The timeout doubles each
 * time it expires, because a CPU-starved source may need longer.
 */
const initialResponseTimeoutMs = 3000
const maxDoublings = 4
const keepAliveDelayMs = 2000

/** A pre-opened socket on which nothing has been sent. */
type IdleSocket = { socket: Socket; timer: NodeJS.Timeout }

/** A connection whose handshake has started before the walreceiver connected. */
type PreparedConnection = { connection: WalreceiverProxyConnection; epoch: number; timer: NodeJS.Timeout }

/** The subset of `EventLog` that the link uses. */
export type LinkEvents = {
  add: (kind: string, epoch: number, reason: string, detail?: Readonly<Record<string, unknown>>) => void
}

/** Returns a function that starts connecting to `port` on a region's Postgres host. */
function connectTo(port: number): (region: Region) => Socket {
  return (region) =>
    connect({ host: `postgres.${region}`, port, family: 4, noDelay: true }).setKeepAlive(true, keepAliveDelayMs)
}

export class ReplicationLink {
  /** If false, requests are only forwarded, never predicted. */
  readonly isPipelined: boolean
  readonly #server: Server
  readonly #events: LinkEvents
  readonly #connect: (region: Region) => Socket
  readonly #connections = new Set<WalreceiverProxyConnection>()
  #source: ReplicationSource | null = null
  #start: StreamStart | null = null
  #next: { epoch: number; next: NextTimeline } | null = null
  readonly #opened = new Map<Region, IdleSocket>()
  #prepared: PreparedConnection | null = null
  /** Disables pipelining for the next connection, after a misprediction. */
  #isPlainNext = false
  #rejection: StreamRejection | null = null
  readonly #responseTimeoutMs: number
  /** Number of consecutive attempts that timed out. */
  #timeouts = 0

  private constructor(
    server: Server,
    events: LinkEvents,
    isPipelined: boolean,
    connectBy: (region: Region) => Socket,
    responseTimeoutMs: number,
  ) {
    this.isPipelined = isPipelined
    this.#responseTimeoutMs = responseTimeoutMs
    this.#server = server
    this.#events = events
    this.#connect = connectBy
    server.on('connection', (local) => this.#accept(local))
  }

  /**
   * Listens on a Unix socket owned by `account`. Creates `folder` if necessary.
   * @param port Postgres port, the same on this node and on its sources
   * @param responseTimeoutMs response timeout of the first attempt
   * @throws Error if the socket cannot be created
   */
  static async listen(
    folder: string,
    port: number,
    account: Account,
    events: LinkEvents,
    isPipelined: boolean,
    connectBy: (region: Region) => Socket = connectTo(port),
    responseTimeoutMs: number = initialResponseTimeoutMs,
  ): Promise<ReplicationLink> {
    // libpq derives this socket name from the host directory and the port.
    const path = `${folder}/.s.PGSQL.${port}`
    const server = createServer()
    try {
      await mkdir(folder, { recursive: true })
      // Left behind by an agent that was killed.
      await rm(path, { force: true })
      server.listen(path)
      await once(server, 'listening')
      await chown(path, account.uid, account.gid)
    } catch (error) {
      const reason = (error as Error).message
      throw new Error(`cannot listen on ${path} for the walreceiver: ${reason}; make ${folder} writable`, {
        cause: error,
      })
    }
    return new ReplicationLink(server, events, isPipelined, connectBy, responseTimeoutMs)
  }

  /** Set while the current source rejects streaming attempts. Times are from `performance.now()`. */
  get rejection(): StreamRejection | null {
    return this.#rejection
  }

  /** Pre-opens connections to possible sources. No request is sent on them, so they cannot deliver WAL. */
  openAhead(targets: readonly Region[]): void {
    if (!this.isPipelined) return
    for (const region of targets) {
      this.#dropOpened(region)
      const socket = this.#connect(region)
      socket.on('error', () => undefined)
      // Read from the socket to detect a remote close, so that a dead connection is not used.
      socket.resume()
      this.#opened.set(region, { socket, timer: setTimeout(() => this.#dropOpened(region), unusedMs) })
    }
  }

  /** Starts the handshake with `source` shortly before the walreceiver is configured to use it. */
  prepare(source: ReplicationSource): void {
    this.#closeConnections()
    if (!this.isPipelined) return
    const connection = this.#connection(source, null, true)
    connection.begin(replicationStartup(source))
    this.#prepared = { connection, epoch: source.epoch, timer: setTimeout(() => connection.close(), unusedMs) }
  }

  /**
   * Routes new walreceivers to `source`, or rejects them if it is null. Closes connections to the previous source.
   * @param start the first walreceiver's start position; null if it cannot be predicted
   */
  setSource(source: ReplicationSource | null, start: StreamStart | null): void {
    if (source === null) return this.cut()
    if (this.#prepared?.epoch !== source.epoch) this.#closeConnections()
    if (start !== null) this.#prepared?.connection.learnStart(start)
    this.#source = source
    this.#start = start
    this.#isPlainNext = false
    this.#rejection = null
    this.#timeouts = 0
  }

  /** Call once a new timeline's history file is installed. */
  learn({ epoch, timeline, text }: TimelineNotice): void {
    const next = nextTimeline(timeline, text)
    if (next === null) return
    this.#next = { epoch, next }
    // A prepared connection can belong to this epoch before `setSource` is called.
    if (this.#source?.epoch === epoch || this.#prepared?.epoch === epoch)
      for (const connection of this.#connections) connection.learnNext(next)
  }

  /** Removes the source and immediately closes all connections except idle, pre-opened ones. */
  cut(): void {
    this.#source = null
    this.#closeConnections()
    this.#rejection = null
  }

  close(): void {
    this.cut()
    for (const region of this.#opened.keys()) this.#dropOpened(region)
    this.#server.close()
  }

  #closeConnections(): void {
    clearTimeout(this.#prepared?.timer)
    this.#prepared = null
    for (const connection of this.#connections) connection.close()
  }

  #dropOpened(region: Region): void {
    const opened = this.#opened.get(region)
    clearTimeout(opened?.timer)
    opened?.socket.destroy()
    this.#opened.delete(region)
  }

  #socketTo(region: Region): Socket {
    const opened = this.#opened.get(region)
    clearTimeout(opened?.timer)
    this.#opened.delete(region)
    return opened === undefined || opened.socket.destroyed ? this.#connect(region) : opened.socket
  }

  #accept(local: Socket): void {
    const source = this.#source
    if (source === null) {
      local.destroy()
      return
    }
    const prepared = this.#prepared?.connection
    clearTimeout(this.#prepared?.timer)
    this.#prepared = null
    // The prediction only applies to the first attempt. Later ones start from the new end of the WAL.
    const start = this.#start
    this.#start = null
    const isReady = prepared !== undefined && !prepared.isClosed
    const connection = isReady ? prepared : this.#connection(source, start, this.isPipelined && !this.#isPlainNext)
    this.#isPlainNext = false
    connection.join(local)
  }

  #connection(
    { primary, epoch }: ReplicationSource,
    start: StreamStart | null,
    mayAnticipate: boolean,
  ): WalreceiverProxyConnection {
    const next = this.#next?.epoch === epoch ? this.#next.next : null
    const connection: WalreceiverProxyConnection = new WalreceiverProxyConnection(
      this.#socketTo(primary),
      { mayAnticipate, start, next },
      {
        onPredicted: (question) =>
          this.#events.add(
            'agent-anticipated',
            epoch,
            `correctly predicted a replication request to ${primary}: ${question}`,
            {
              question,
            },
          ),
        onMispredicted: (expected, actual) => {
          this.#isPlainNext = true
          const reason = `mispredicted a replication request to ${primary}; closing the connection`
          this.#events.add('agent-anticipated-wrongly', epoch, reason, { expected, seen: actual })
        },
        onEarlyDisconnect: () => (this.#isPlainNext = true),
        onStreaming: () => {
          this.#rejection = null
          this.#timeouts = 0
        },
        onTimeout: () => (this.#timeouts = Math.min(maxDoublings, this.#timeouts + 1)),
        onClosed: (rejection) => {
          this.#connections.delete(connection)
          if (rejection !== null)
            this.#rejection = {
              sinceMs: this.#rejection?.sinceMs ?? performance.now(),
              isRemoved: rejection === 'removed',
            }
        },
      },
      this.#responseTimeoutMs * 2 ** this.#timeouts,
    )
    this.#connections.add(connection)
    return connection
  }
}
