// The container settings that prepare a world for the failover of its managed database.
import { databaseOf } from '#databases/registry.ts'
import type { ComposeEntry } from '#schema/compose-file.ts'
import { failoverPorts } from '#schema/database-failover.ts'
import { failoverOf, type ManagedDatabase } from '../topology.ts'

export interface DatabaseInterface {
  readonly address: string
  /** The address to which the mode `new-address` moves the database's names. */
  readonly spare: string
}

/**
 * The variables of src/containers/pod/firedrill-database.
 * @param interfaces the database's interfaces on the networks of that pod
 */
export function podVariables(database: ManagedDatabase, interfaces: readonly DatabaseInterface[]) {
  const { port } = database
  return {
    DATABASE_PORT: String(port),
    ADMIN_PORT: String(failoverPorts.admin),
    SERVER_PORT: String(failoverOf(database).relay === undefined ? port : failoverPorts.relay),
    ADDRESSES: interfaces.map(({ address }) => address).join(' '),
    SPARE_ADDRESSES: interfaces.map(({ spare }) => spare).join(' '),
  }
}

export function relaySettings(database: ManagedDatabase): ComposeEntry {
  const program = `${databaseOf(database.product).folder}/${failoverOf(database).relay}`
  return { command: ['node', program, String(database.port)], mem_limit: '1g' }
}
