// The container settings that prepare a world for the failover of its managed database.
import type { ComposeEntry } from '#protocol/compose-file.ts'
import { failoverPorts } from '#protocol/database-failover.ts'
import type { ManagedDatabase } from '../topology.ts'

export interface DatabaseInterface {
  readonly address: string
  /** The address to which the mode `new-address` moves the database's names. */
  readonly spare: string
}

/**
 * The variables of testbed/pod/firedrill-database.
 * @param interfaces the database's interfaces on the networks of that pod
 */
export function podVariables({ product, port }: ManagedDatabase, interfaces: readonly DatabaseInterface[]) {
  return {
    DATABASE_PORT: String(port),
    ADMIN_PORT: String(failoverPorts.admin),
    SERVER_PORT: String(product === 'redis' ? failoverPorts.relay : port),
    ADDRESSES: interfaces.map(({ address }) => address).join(' '),
    SPARE_ADDRESSES: interfaces.map(({ spare }) => spare).join(' '),
  }
}

export function relaySettings({ port }: ManagedDatabase): ComposeEntry {
  return { command: ['node', 'testbed/redis-relay/main.ts', String(port)], mem_limit: '1g' }
}
