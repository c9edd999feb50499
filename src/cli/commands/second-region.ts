import type { Command } from 'commander'
import { stringify } from 'yaml'
import { topologyName } from '#plan/runbook/project.ts'
import { activateSecondRegion } from '#plan/runbook/implied-settings.ts'
import { reloadDefinition } from '#stacks/compose/definition.ts'
import type { ComposeTopology } from '#stacks/compose/topology.ts'
import { EnvironmentError } from '#util/errors.ts'
import { escapeDollars, mapStrings } from '#util/json-strings.ts'
import { redactor } from '#util/secrets.ts'
import { firedrill } from '#world/host/checkout.ts'
import { addTopologyOptions, topologyFromOptions, type TopologyOptions } from '../options/topology-options.ts'
import { print } from '../shared.ts'

export function registerSecondRegion(program: Command): void {
  const command = program.command('second-region').description('print your compose file with a generated second region')
  addTopologyOptions(command).action(printSecondRegion)
}

/** A JSON replacer that omits empty values. The parsed compose model fills in an empty value for each absent key. */
function omitEmpty(key: string, value: unknown): unknown {
  const isDefaulted =
    /^(aliases|config|depends_on|deploy|driver_opts|environment|ipam|labels|links|networks|profiles|sysctls|volumes(_from)?|configs|secrets)$/
  const isEmpty = (setting: unknown): boolean => typeof setting === 'object' && Object.keys(setting ?? {}).length === 0
  const isUnused = isEmpty(value) || (key === 'ipam' && Object.values(value as object).every(isEmpty))
  return isDefaulted.test(key) && isUnused ? undefined : value
}

async function printSecondRegion(options: TopologyOptions): Promise<void> {
  if (options.topology === undefined)
    throw new EnvironmentError(`there is no ${topologyName}; run ${firedrill} init beside your compose file`)
  const topology = await topologyFromOptions({ ...options, set: [activateSecondRegion, ...options.set] })
  const { outline, secrets } = await reloadDefinition(topology as ComposeTopology)
  const redact = redactor(secrets)
  const project: unknown = JSON.parse(
    JSON.stringify(escapeDollars(mapStrings(outline.project, (text) => redact(text))), omitEmpty),
  )
  const heading = `# Region a has your services, and region b those that end in -b. The pattern is ${topology.secondRegion!.pattern}.`
  print(`${heading}\n${stringify(project, { lineWidth: 0 }).trimEnd()}`)
}
