import type { Topology } from '#schema/topology/topology.ts'
import { composeYaml } from '#world/docker/compose-yaml.ts'
import { ensureCompose } from '#world/docker/compose.ts'
import { requireEngine } from '#world/docker/docker-engine.ts'
import { defaultAllocation, worldComposeFile } from '#world/docker/testbed.ts'
import { EnvironmentError } from '#util/errors.ts'
import { redactor } from '#util/secrets.ts'
import type { ComposeFile } from '#schema/world/compose-file.ts'
import { escapeDollars } from '#util/json-strings.ts'
import { type DockerTools, prepareDeployment } from '#world/prepare.ts'
import { firedrill } from '#world/host/checkout.ts'
import { hostConfig, printNotice } from '../shared.ts'

/** The compose file of a topology, without passwords. It needs Docker only to inspect a stack's own images. */
export async function composeText(topology: Topology): Promise<string> {
  if (topology.hosts !== undefined)
    throw new EnvironmentError(`one compose file cannot span several hosts; remove "hosts", or use ${firedrill} up`)
  if (topology.disks !== undefined)
    throw new EnvironmentError(`a Compose file cannot create real disks; remove "disks", or use ${firedrill} up`)
  const stack = await prepareDeployment(topology, connect)
  const file = worldComposeFile(topology, { ...stack, secrets: [] }, defaultAllocation(stack.networkCount))
  const redact = redactor(stack.secrets.flatMap((secret) => [secret, escapeDollars(secret)]))
  const json = JSON.stringify(file, (key, value: unknown) => {
    // Do not redact firedrill's own labels. They hold no password, but a password such as `replica` could match them.
    if (typeof value !== 'string' || /^(firedrill\.|failover_role$|FIREDRILL_TOPOLOGY$)/.test(key)) return value
    // A host name may have the same text as a password, so keep the value if its key shows that it is a host name.
    const isName = /host(name)?$/i.test(key) && redact(`${key}=${value}`) === `${key}=${value}`
    return isName ? value : redact(value)
  })
  return composeYaml(JSON.parse(json) as ComposeFile)
}

async function connect(): Promise<DockerTools> {
  const config = hostConfig()
  const [engine, compose] = [await requireEngine(config), await ensureCompose(config, printNotice)]
  return { engine, config, compose, signal: AbortSignal.any([]), isPreview: true }
}
