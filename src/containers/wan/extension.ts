// A stack can run its own code in the WAN, by naming a module in the container's FIREDRILL_MODULE.
import type { FastifyInstance } from 'fastify'
import type { Secrets, TestbedConfig } from '#util/config.ts'
import type { Log } from '#util/log.ts'
import type { Links } from './links.ts'

/** The module's exports. If it fails to load or to start, the WAN exits. */
export interface WanModule {
  /** Secrets for the WAN to generate in addition to `control`. */
  readonly secretNames: readonly string[]
  /** Called before the first packet is forwarded, so that a site stays fenced across a restart. */
  createExtension(context: WanContext): WanExtension
}

export interface WanContext {
  readonly config: TestbedConfig
  readonly links: Links
  /** Survives restarts of the WAN. */
  readonly stateFolder: string
  readonly log: Log
}

export interface WanExtension {
  /** Opens its listeners in the sites. */
  listen(secrets: Secrets): Promise<void>
  addRoutes(gateway: FastifyInstance): void
  /** Additional keys for GET /snapshot. */
  snapshot(): object
  /** Called whenever a ledger entry is renewed. */
  renewFault(id: string, expiresInMs: number): void
}
