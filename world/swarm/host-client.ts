// Docker clients for a world's remote hosts.
import type Dockerode from 'dockerode'
import { type HostConfig, loadHostConfig } from '#runtime/config.ts'
import { dockerOf } from '../docker/docker-engine.ts'

/** Selects a Docker context, regardless of DOCKER_HOST and the current context. */
export function withContext(config: HostConfig, context: string): HostConfig {
  return { ...config, dockerHost: null, dockerContext: context }
}

const clients = new Map<string, Dockerode>()

/** @param host undefined for the hub. @throws EnvironmentError if there is no such context */
export function dockerAt(hub: Dockerode, host: string | undefined): Dockerode {
  if (host === undefined) return hub
  if (!clients.has(host)) clients.set(host, dockerOf(withContext(loadHostConfig(), host)))
  return clients.get(host)!
}
