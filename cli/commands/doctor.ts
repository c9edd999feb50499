import type { Command } from 'commander'
import { environmentExitCode } from '#runtime/errors.ts'
import { checkPrerequisites } from '#world/prerequisites.ts'
import { checkHosts } from '#world/swarm/placement.ts'
import { createInterruptSignal, hostConfig, print } from '../shared.ts'
import { addTopologyOptions, topologyFromOptions, type TopologyOptions } from '../topology-options.ts'

export function registerDoctor(program: Command): void {
  addTopologyOptions(program.command('doctor'))
    .description("check this machine's prerequisites and suggest fixes")
    .option('--json', 'print the result as JSON')
    .action(async (options: TopologyOptions & { readonly json?: true }) => {
      const topology = await topologyFromOptions(options)
      const findings = [...(await checkPrerequisites(hostConfig(), topology))]
      if (topology.hosts !== undefined)
        findings.push(...(await checkHosts(hostConfig(), topology, createInterruptSignal('removing the probe'))))
      if (options.json === true) print(JSON.stringify(findings, null, 2))
      else
        for (const { verdict, what, fix } of findings)
          print(
            `${{ ok: 'ok     ', warning: 'warning', problem: 'PROBLEM' }[verdict]} ${what}${fix === null ? '' : `\n        fix: ${fix}`}`,
          )
      if (findings.some(({ verdict }) => verdict === 'problem')) process.exitCode = environmentExitCode
    })
}
