// A proxy that emulates a demoted primary, because Redis cannot make individual connections read-only. To refuse a
// command, the relay renames it to an unknown one, so that Redis itself keeps the replies in order and aborts the
// transaction. The relay then rewrites the error to READONLY, and reports the server's role as that of a replica.
import { connect, createServer, type Server, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import type { Refusals } from '#schema/record/connections.ts'
import { gateCommand, type GatedClient, RelayGate } from './relay-gate.ts'
import { closeIfRefused } from './relay-port.ts'

/**
 * The relay's own command. `demote`, followed by the commands to refuse, makes every connection read-only. `promote` lets
 * later connections write, and `restore` lets all write. `addresses` returns the address of each client, by the port
 * from which Redis sees it. `refusals` counts the refused writes since `demote`.
 */
export const relayCommand = 'firedrill-role'
/** A connection that writes this key is firedrill's own. */
export const canaryKey = 'firedrill:canary'

const unknownCommand = 'firedrill-readonly'
const refusal =
  /-ERR (unknown command .(firedrill-readonly|\w+_ro)\b|Write commands are not allowed from read-only scripts|Can not execute a script with write flag).*/g
/** Turns the replies of a primary into those of a replica. */
const replicaReplies: readonly (readonly [RegExp, string])[] = [
  [refusal, "-READONLY You can't write against a read only replica."],
  [/-UNBLOCKED .*/g, '-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)'],
  // ROLE
  [
    /\*3\r\n\$6\r\nmaster\r\n(:\d+\r\n)\*0\r\n/g,
    '*5\r\n$$5\r\nslave\r\n$$9\r\n127.0.0.1\r\n:0\r\n$$9\r\nconnected\r\n$1',
  ],
  // HELLO
  [/\$6\r\nmaster(?=\r\n\$7\r\nmodules\r\n\*)/g, '$$7\r\nreplica'],
  // INFO. The leading zero preserves the length, which may have been sent already.
  [/role:master\r\nconnected_slaves:/g, 'role:slave\r\nconnected_slaves:0'],
]
/**
 * The commands that run scripts. On a replica, a script fails at its first write, and their `_ro` variants do the same.
 */
export const scriptCommands = new Set(['eval', 'evalsha', 'fcall'])

interface Command {
  readonly words: readonly string[]
  /** In bytes. */
  readonly length: number
}

/** Returns the first command, or the least length at which it may be complete. The text has one character per byte. */
function parseCommand(text: string): Command | number {
  let offset = text.indexOf('\n') + 1
  if (offset === 0) return text.length + 1
  if (!text.startsWith('*')) return { words: text.slice(0, offset).trim().split(/\s+/), length: offset }
  const words: string[] = []
  for (let left = Number(text.slice(1, offset)); left > 0; left -= 1) {
    const start = text.indexOf('\n', offset) + 1
    if (start === 0) return text.length + 1
    const size = Number(text.slice(offset + 1, start))
    if (!(size >= 0)) throw new Error('the request is not valid RESP')
    offset = start + size + 2
    if (offset > text.length) return offset
    words.push(text.slice(start, start + size))
  }
  return { words, length: offset }
}

function encode(...words: string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`
}

function asReplica(replies: string): string {
  return replicaReplies.reduce((text, [pattern, replacement]) => text.replaceAll(pattern, replacement), replies)
}

/** @param port Redis's port, at the address to which each client connected */
export function createRelay(port: number): Server {
  let accepted = 0
  /** The connections up to this number are read-only. */
  let lastDemoted = 0
  let refused = new Set<string>()
  const gate = new RelayGate()
  const addresses = new Map<number | undefined, string | undefined>()
  const canaries = new WeakSet<GatedClient>()
  const refusals = new Map<Socket, number>()

  function countRefusals(): Refusals {
    const counts = { total: 0, onOpen: 0 }
    for (const [socket, count] of refusals) {
      counts.total += count
      if (socket.readable) counts.onOpen += count
    }
    return counts
  }

  function noteRefusals(client: GatedClient, lines: string): void {
    const count = lines.match(refusal)?.length
    if (count === undefined || canaries.has(client)) return
    refusals.set(client.socket, count + (refusals.get(client.socket) ?? 0))
  }

  /** Returns null if the command passes unchanged. */
  function rewrite([first = '', ...rest]: readonly string[], connection: number, client: GatedClient): string | null {
    const name = first.toLowerCase()
    if (name === gateCommand) return encode('ECHO', gate.execute(client, rest))
    gate.observe(client, name)
    if (name === relayCommand) {
      const [action, ...writes] = rest
      if (action === 'addresses') return encode('ECHO', JSON.stringify(Object.fromEntries(addresses)))
      if (action === 'refusals') return encode('ECHO', JSON.stringify(countRefusals()))
      if (action === 'demote') {
        refusals.clear()
        refused = new Set(writes)
        lastDemoted = Infinity
      } else lastDemoted = action === 'promote' ? Math.min(lastDemoted, accepted) : 0
      return encode('PING')
    }
    if (connection > lastDemoted) return null
    if (rest[0] === canaryKey) canaries.add(client)
    if (scriptCommands.has(name)) return encode(`${name}_ro`, ...rest)
    return refused.has(name) || refused.has(`${name}|${rest[0]?.toLowerCase()}`) ? encode(unknownCommand) : null
  }

  async function* requests(
    connection: number,
    client: GatedClient,
    chunks: AsyncIterable<Buffer>,
  ): AsyncGenerator<Buffer> {
    let pending = ''
    let neededLength = 0
    for await (const chunk of chunks) {
      pending += chunk.toString('latin1')
      if (pending.length < neededLength) continue
      let output = ''
      let command = parseCommand(pending)
      while (typeof command !== 'number') {
        output += rewrite(command.words, connection, client) ?? pending.slice(0, command.length)
        pending = pending.slice(command.length)
        command = parseCommand(pending)
      }
      neededLength = command
      yield Buffer.from(output, 'latin1')
    }
  }

  /** Every reply ends with a line feed, so holding back an incomplete line delays nothing. */
  async function* replies(
    connection: number,
    client: GatedClient,
    chunks: AsyncIterable<Buffer>,
  ): AsyncGenerator<Buffer> {
    let pending = ''
    for await (const chunk of chunks) {
      await client.hold?.promise
      const end = chunk.lastIndexOf('\n') + 1
      if (end > 0) {
        const lines = pending + chunk.toString('latin1', 0, end)
        if (connection <= lastDemoted) noteRefusals(client, lines)
        yield Buffer.from(connection > lastDemoted ? lines : asReplica(lines), 'latin1')
        pending = ''
      }
      pending += chunk.toString('latin1', end)
    }
  }

  const relay = createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
    accepted += 1
    const address = { host: client.localAddress, port }
    const server = connect({ ...address, noDelay: true })
    server.once('error', (error) => closeIfRefused(relay, address, error))
    server.once('connect', () => {
      const { localPort } = server
      addresses.set(localPort, client.remoteAddress?.replace(/^::ffff:/, ''))
      server.once('close', () => addresses.delete(localPort))
    })
    // Iterating over a socket directly would destroy it at the end of its input, before the last replies.
    const input = client.iterator({ destroyOnReturn: false })
    const gated = gate.add(client)
    pipeline(requests(accepted, gated, input), server, () => {})
    pipeline(replies(accepted, gated, server), client, () => [client, server].forEach((socket) => socket.destroy()))
  })
  return relay
}
