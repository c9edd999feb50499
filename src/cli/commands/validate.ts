import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { type Command, Option } from 'commander'
import { describeUnapplied } from '#report/content/objective-sources.ts'
import { runbookSchema } from '#plan/runbook/schema.ts'
import { fileOfTopology, loadTopology, topologyNotes } from '#plan/topology/topology-file.ts'
import { namedRunbooks } from '#plan/runbook/named-runbooks.ts'
import { loadRunbooks } from '#plan/runbook/validate.ts'
import { EnvironmentError } from '#util/errors.ts'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { orShipped } from '#world/host/checkout.ts'
import { defaultRunbooks, yamlFilesIn } from '#plan/runbook/project.ts'
import { isMapping } from '#plan/files/read-yaml.ts'
import { readTopologyFile } from '#plan/runbook/chosen-drills.ts'
import { activatingOption } from '#plan/runbook/implied-settings.ts'
import { recoveryPlanFileOf } from '#plan/runbook/recovery-plan.ts'
import { setsTopology } from '#plan/topology/topology-overrides.ts'
import { print, printNotice, worldOption } from '../shared.ts'
import { noteUnusedInputs } from '../target/unused-inputs.ts'
import { topologyFileSchema } from '../topology-file-schema.ts'
import {
  addTopologyFile,
  mergeTopologyOptions,
  runbookSettingOption,
  topologyFromOptions,
} from '../options/topology-options.ts'
import { featureSettings } from '#extensions/registry.ts'

export function registerValidate(program: Command): void {
  const command = program
    .command('validate')
    .description('check runbooks, a topology or its workload for errors')
    .argument(
      '[runbooks...]',
      "runbook names such as region-loss, files or folders (default: the topology's drills, gamedays/ and the recovery plan)",
    )
    .addOption(
      new Option('--workload', "send the workload's requests to the running world, and show each response").conflicts([
        'schema',
        'set',
      ]),
    )
    .addOption(worldOption())
    .option('--allow-exec', 'accept commands on this machine, and HTTP requests that can change an external system')
    .addOption(
      new Option('--schema [kind]', 'print a JSON Schema for editors')
        .choices(['runbook', 'topology'])
        .preset('runbook'),
    )
    .addOption(runbookSettingOption())
  addTopologyFile(command).action(validate)
}

interface ValidateOptions {
  readonly topology?: string
  readonly set: readonly string[]
  readonly schema?: 'runbook' | 'topology'
  readonly workload?: true
  readonly world: string
  readonly allowExec?: true
}

interface ValidationResult {
  readonly validFiles: readonly string[]
  readonly problems: readonly string[]
}

async function validate(stated: readonly string[], options: ValidateOptions): Promise<void> {
  if (options.workload) {
    if (stated.length > 0) throw new EnvironmentError('--workload takes no runbook; name a topology with --topology')
    const { validateWorkload } = await import('../validate-workload.ts')
    return validateWorkload(options.world, options.topology)
  }
  if (options.schema !== undefined)
    return print(options.schema === 'runbook' ? runbookSchema() : await topologyFileSchema())
  if (stated.length === 0 && options.topology === undefined)
    throw new EnvironmentError('specify a runbook, a folder, --topology, --workload or --schema')
  await noteUnusedInputs(options.topology, stated)
  const results = [await validateFiles(stated, options)]
  if (stated.length === 0) results.push(await validateSavedPlan(options.topology!, options))
  for (const file of results.flatMap(({ validFiles }) => validFiles)) print(`${file} is valid`)
  const problems = new Set(results.flatMap((result) => result.problems))
  if (problems.size > 0) throw new RunbookInvalid([...problems])
}

async function validateSavedPlan(topologyFile: string, options: ValidateOptions): Promise<ValidationResult> {
  const file = recoveryPlanFileOf(topologyFile)
  if (!existsSync(topologyFile) || !existsSync(file)) return { validFiles: [], problems: [] }
  const { problems } = await validateFiles([file], options)
  return { validFiles: problems.length === 0 ? [file] : [], problems }
}

async function validateFiles(stated: readonly string[], options: ValidateOptions): Promise<ValidationResult> {
  const names = stated.length > 0 ? stated : await defaultRunbooks(options.topology)
  if (stated.length === 0) await checkFeatureSettings(options)
  if (names.length === 0 && options.topology !== undefined) {
    const topology = await topologyFromOptions(options, { needsContainers: false })
    for (const note of topologyNotes(topology)) printNotice(note)
    return { validFiles: [options.topology], problems: [] }
  }
  const topology = options.topology === undefined ? undefined : await loadTopology(options.topology)
  const named = await namedRunbooks(fileOfTopology(topology))
  // As in `run`, a runbook's name takes precedence over a path.
  const files = (
    await Promise.all(names.map(async (name) => (named.has(name) ? [name] : expandFolder(orShipped(name)))))
  ).flat()
  const { set, allowExec } = options
  const { valid, problems } = await loadRunbooks(files, { set, allowExec, topology, canApprove: true })
  for (const { file, runbook } of valid)
    for (const note of describeUnapplied(runbook.objectiveSources)) printNotice(`${file}: ${note}`)
  return { validFiles: valid.map(({ file }) => file), problems }
}

/** Activates each of the features' keys that a topology has, because only some drills would reveal a mistake in it. */
async function checkFeatureSettings(options: ValidateOptions): Promise<void> {
  const file = await readTopologyFile(options.topology)
  const settings = options.set.filter(setsTopology)
  for (const { key } of featureSettings()) {
    const isInFile = isMapping(file?.data) && key in file.data
    if (isInFile || settings.some((setting) => setting.startsWith(`topology.${key}`)))
      await mergeTopologyOptions({ ...options, set: [...settings, activatingOption(key)] })
  }
}

/** Expands a folder to the YAML files directly in it. */
async function expandFolder(name: string): Promise<readonly string[]> {
  const stats = await stat(name).catch(() => null)
  if (stats?.isDirectory() !== true) return [name]
  const files = yamlFilesIn(name)
  if (files.length === 0)
    throw new EnvironmentError(
      `folder ${name} contains no .yaml or .yml files; specify a runbook, or a folder with runbooks`,
    )
  return files
}
