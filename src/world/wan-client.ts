// Client for the WAN's API: clock, links and ledger.
import { z } from 'zod'
import { hostsReply } from '#schema/topology/hosts.ts'
import {
  clockReply,
  counters,
  type Counters,
  filterCounters,
  type FilterCounters,
  type LedgerEntry,
  ledgerHistory,
  type LedgerHistory,
  ledgerReply,
  type LinkChange,
  linkReply,
  linksReply,
  type LinksReply,
  renewReply,
  stateEntries,
  type StateEntries,
} from '#schema/world/wan.ts'
import { type Target, targetName } from '#schema/topology/service.ts'
import { wanSnapshot, type WanSnapshot } from '#schema/world/wan-snapshot.ts'
import { sharedNetwork, type SharedNetwork } from '#schema/world/shared-network.ts'
import {
  type HangReply,
  hangReply,
  type HangRequest,
  type ThirdPartyLookup,
  thirdPartyLookups,
} from '#schema/world/third-parties.ts'
import { healedReply } from '#schema/world/locks.ts'
import type { Gateway, GatewayCall } from './gateway.ts'

const timeoutMs = 3000
const anything = z.unknown()

export class WanClient {
  readonly #gateway: Gateway

  constructor(gateway: Gateway) {
    this.#gateway = gateway
  }

  #call<Shape extends z.ZodType>(method: GatewayCall<Shape>['method'], path: string, reply: Shape, body?: unknown) {
    return this.#gateway.wan({ method, path, reply, body, timeoutMs })
  }

  /** Reads the monotonic clock, in ns, of the host that runs the WAN and the load clients. */
  async clockNs(withinMs = timeoutMs): Promise<bigint> {
    return (await this.readClocks(withinMs)).atNs
  }

  /** The monotonic clock and the wall clock at the same instant. */
  async readClocks(withinMs = timeoutMs): Promise<{ readonly atNs: bigint; readonly wallMs: number }> {
    const reply = await this.#gateway.wan({ method: 'GET', path: '/clock', reply: clockReply, timeoutMs: withinMs })
    return { atNs: BigInt(reply.monotonicNs), wallMs: reply.wallMs }
  }

  /** Runs `work` between two readings of the WAN's clock: the effect lies somewhere between them. */
  async time(work: () => Promise<unknown>): Promise<{ readonly firstNs: bigint; readonly lastNs: bigint }> {
    const firstNs = await this.clockNs()
    await work()
    return { firstNs, lastNs: await this.clockNs() }
  }

  /** Applies all changes at one instant. @returns that instant */
  async changeLinks(changes: readonly LinkChange[]): Promise<bigint> {
    const reply = await this.#call('POST', '/links', linkReply, { changes })
    return BigInt(reply.atNs)
  }

  /** Removes all changes with this ID, if any. @returns the time of the removal */
  async removeLinkChange(id: string): Promise<bigint> {
    const { atNs } = await this.#call('DELETE', `/links/${encodeURIComponent(id)}`, linkReply)
    return BigInt(atNs)
  }

  /** @throws Error if the WAN does not respond within `withinMs` */
  async readSnapshot(withinMs = timeoutMs): Promise<WanSnapshot> {
    return this.#gateway.wan({ method: 'GET', path: '/snapshot', reply: wanSnapshot, timeoutMs: withinMs })
  }

  /** Returns the link changes and the resulting link settings. */
  async readLinksState(): Promise<LinksReply> {
    return this.#call('GET', '/links', linksReply)
  }

  /**
   * The link changes that are neither healed nor expired. It omits the layer `base`, which has the links' normal
   * settings.
   */
  async linkChanges(): Promise<readonly LinkChange[]> {
    return (await this.readLinksState()).layers.filter((change) => change.id !== 'base')
  }

  async linkCounters(withinMs = timeoutMs): Promise<Counters> {
    return this.#gateway.wan({ method: 'GET', path: '/counters', reply: counters, timeoutMs: withinMs })
  }

  async filterCounters(id: string): Promise<FilterCounters> {
    return this.#call('GET', `/counters/${encodeURIComponent(id)}`, filterCounters)
  }

  async readSharedNetwork(): Promise<SharedNetwork> {
    return this.#call('GET', '/shared-network', sharedNetwork)
  }

  /** The addresses of these containers, including the alternate and spare ones. */
  async readAddresses(targets: readonly Target[]): Promise<string[]> {
    const names = targets.map(targetName)
    const { hosts } = await this.readSharedNetwork()
    return hosts.flatMap(({ name, addresses }) => (names.includes(name) ? addresses : []))
  }

  async readThirdPartyLookups(): Promise<readonly ThirdPartyLookup[]> {
    return (await this.#call('GET', '/third-parties', thirdPartyLookups)).lookups
  }

  async forgetThirdPartyLookups(): Promise<void> {
    await this.#call('DELETE', '/third-parties', anything)
  }

  /** Lets only these addresses look up names on the internet. */
  async setOnline(addresses: readonly string[]): Promise<void> {
    await this.#call('PUT', '/third-parties/online', anything, { addresses })
  }

  async hangThirdParties(id: string, request: HangRequest): Promise<HangReply> {
    return this.#call('PUT', `/third-parties/hangs/${encodeURIComponent(id)}`, hangReply, request)
  }

  async listHangs(): Promise<readonly string[]> {
    return (await this.#call('GET', '/third-parties/hangs', z.object({ ids: z.array(z.string()) }))).ids
  }

  /** Stops making new connections to third parties hang. The connections that already hang stay open. */
  async removeHang(id: string): Promise<void> {
    await this.#call('DELETE', `/third-parties/hangs/${encodeURIComponent(id)}`, anything)
  }

  /** Resets the connections to third parties that still hang after `removeHang`. */
  async closeHungConnections(): Promise<void> {
    await this.#call('DELETE', '/third-parties/connections', anything)
  }

  async writeLedgerEntry(entry: LedgerEntry): Promise<void> {
    await this.#call('PUT', `/ledger/${encodeURIComponent(entry.id)}`, anything, entry)
  }

  async deleteLedgerEntry(id: string): Promise<void> {
    await this.#call('DELETE', `/ledger/${encodeURIComponent(id)}`, anything)
  }

  /** Marks a fault as being healed, so that other healers ignore its claims. @returns the updated ledger */
  async markHealing(id: string): Promise<readonly LedgerEntry[]> {
    return (await this.#call('POST', `/ledger/${encodeURIComponent(id)}/healing`, ledgerReply)).entries
  }

  async markHealFailed(id: string, healFailure: string): Promise<void> {
    await this.#call('POST', `/ledger/${encodeURIComponent(id)}/heal-failure`, anything, { healFailure })
  }

  /** @returns false if there is no such entry */
  async renewLedgerEntry(id: string, expiresInMs: number): Promise<boolean> {
    return (await this.#call('POST', `/ledger/${encodeURIComponent(id)}/renew`, renewReply, { expiresInMs })).renewed
  }

  async readLedger(): Promise<readonly LedgerEntry[]> {
    return (await this.readLedgerHistory()).entries
  }

  /** Returns current and past ledger entries. */
  async readLedgerHistory(): Promise<LedgerHistory> {
    return this.#call('GET', '/ledger', ledgerHistory)
  }

  /** Stores a message about a heal, for the next command to print. */
  async recordHealNotice(sentence: string): Promise<void> {
    const body = { sentence: sentence.slice(0, 5000) }
    await this.#call('POST', '/healed', healedReply, body)
  }

  /** Returns and clears the messages stored by `recordHealNotice`. */
  async takeHealNotices(): Promise<readonly string[]> {
    return (await this.#call('POST', '/healed/taken', healedReply)).sentences
  }

  readState(group: string): Promise<StateEntries> {
    return this.#call('GET', `/state/${group}`, stateEntries)
  }

  /** @param changes null deletes an entry */
  async changeState(group: string, changes: StateEntries): Promise<void> {
    await this.#call('POST', `/state/${group}`, anything, changes)
  }

  async forgetState(): Promise<void> {
    await this.#call('DELETE', '/state', anything)
  }

  readHostEstimates(): Promise<z.infer<typeof hostsReply>> {
    return this.#call('GET', '/hosts', hostsReply)
  }
}
