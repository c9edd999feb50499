import { isReference } from '#services/shared/reference/topology.ts'
import type { Topology } from '#protocol/topology.ts'
import { preparedReference } from '#stacks/reference/deployment/deployment.ts'
import type { PreparedStack } from '#world/deployment.ts'
import { composeYaml } from '#world/docker/compose-yaml.ts'
import { ensureCompose } from '#world/docker/compose.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { defaultAllocation, worldComposeFile } from '#world/docker/testbed.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'
import { redactor } from '#runtime/secrets.ts'
import { prepareInputs } from '#world/up.ts'
import type { ComposeFile } from '#protocol/compose-file.ts'
import { escapeDollars } from '#runtime/json-strings.ts'
import { deploymentOf } from '#world/registry.ts'
import { hostConfig, printNotice } from './shared.ts'

/** The compose file of a topology, without passwords. Only the reference stack's can be generated without Docker. */
export async function composeText(topology: Topology): Promise<string> {
  if (topology.hosts !== undefined)
    throw new EnvironmentError('one compose file cannot span several hosts; remove "hosts", or use ./firedrill up')
  if (deploymentOf(topology).tmpfsBytes?.(topology))
    throw new EnvironmentError('a Compose file cannot limit disk sizes; remove the disk setting, or use ./firedrill up')
  const stack = isReference(topology) ? preparedReference(topology) : await prepare(topology)
  const file = worldComposeFile(topology, { ...stack, secrets: [] }, defaultAllocation(stack.networkCount))
  const redact = redactor(stack.secrets.flatMap((secret) => [secret, escapeDollars(secret)]))
  // A password such as `replica` must not damage firedrill's own labels, which never contain one.
  const json = JSON.stringify(file, (key, value: unknown) =>
    typeof value === 'string' && !/^(firedrill\.|failover_role$|FIREDRILL_TOPOLOGY$)/.test(key) ? redact(value) : value,
  )
  return composeYaml(JSON.parse(json) as ComposeFile)
}

async function prepare(topology: Topology): Promise<PreparedStack> {
  const config = hostConfig()
  const [engine, compose] = [await requireEngine(config), await ensureCompose(config, printNotice)]
  return (await prepareInputs(topology, { engine, config, compose, world: 'default', signal: AbortSignal.any([]) }))
    .stack
}
