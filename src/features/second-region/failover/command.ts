import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import type { Command } from 'commander'
import { activatingOption } from '#plan/runbook/implied-settings.ts'
import { topologyName } from '#plan/runbook/project.ts'
import { recoveryPlanFileOf, recoveryPlanName } from '#plan/runbook/recovery-plan.ts'
import { recoveryPlanOf } from '#extensions/registry.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { firedrill } from '#world/host/checkout.ts'
import { addTopologyOptions, topologyFromOptions, type TopologyOptions } from '#cli/options/topology-options.ts'
import { canPrompt, promptYesNo } from '#cli/output/prompt.ts'
import { print } from '#cli/shared.ts'

interface PlanOptions extends TopologyOptions {
  readonly yes?: true
}

export function registerPlan(program: Command): void {
  const command = program
    .command('plan')
    .description(`write the backup and the failover to ${recoveryPlanName}, for editing`)
    .option('--yes', 'replace an edited plan without asking')
  addTopologyOptions(command).action(writePlan)
}

async function writePlan(options: PlanOptions): Promise<void> {
  if (options.topology === undefined)
    throw new EnvironmentError(`there is no ${topologyName}; run ${firedrill} init beside your compose file`)
  const topology = await topologyFromOptions({ ...options, set: [activatingOption('second-region'), ...options.set] })
  const [file, text] = [recoveryPlanFileOf(topology.file!), recoveryPlanOf(topology)!]
  const isDifferent = existsSync(file) && (await readFile(file, 'utf8')) !== text
  if (isDifferent && !options.yes) {
    const question = `${file} differs from the generated plan. Replace it?`
    if (!canPrompt() || !(await promptYesNo(question, new AbortController().signal)))
      throw new EnvironmentError(`${file} differs from the generated plan, and was kept; pass --yes to replace it`)
  }
  await writeFile(file, text).catch((error: unknown) => {
    throw new EnvironmentError(`${file} could not be written: ${messageOf(error)}`)
  })
  print(`wrote ${file}; edit it, and rehearse it with ${firedrill} run region-loss`)
}
