import type { Command } from 'commander'
import { environmentExitCode } from '#world/host/environment-error.ts'
import { checkPrerequisites } from '#world/prerequisites.ts'
import { hostConfig, print } from '../shared.ts'
import { addTopologyFile, topologyFromOptions } from '../topology-options.ts'

export function registerDoctor(program: Command): void {
  addTopologyFile(program.command('doctor'))
    .description("check this machine's prerequisites and suggest fixes")
    .option('--json', 'print the result as JSON')
    .action(async (options: { readonly json?: true; readonly topology?: string }) => {
      const findings = await checkPrerequisites(hostConfig(), await topologyFromOptions({ ...options, set: [] }))
      if (options.json === true) print(JSON.stringify(findings, null, 2))
      else
        for (const { verdict, what, fix } of findings)
          print(
            `${{ ok: 'ok     ', warning: 'warning', problem: 'PROBLEM' }[verdict]} ${what}${fix === null ? '' : `\n        fix: ${fix}`}`,
          )
      if (findings.some(({ verdict }) => verdict === 'problem')) process.exitCode = environmentExitCode
    })
}
