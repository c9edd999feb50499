// Command-line options that correspond to the `topology` block of a runbook.
import { type Command, Option } from 'commander'
import { patternNames } from '#services/shared/reference/patterns/patterns.ts'
import { steeringModes } from '#protocol/steering/settings.ts'
import { commitModes } from '#services/shared/reference/topology.ts'
import { type Topology } from '#protocol/topology.ts'
import { formatProblem } from '#harness/runbook/problems.ts'
import { parseValueOrText } from '#harness/runbook/read-yaml.ts'
import { checkTopology, loadTopology, type TopologySettings, withOverrides } from '#harness/runbook/topology-file.ts'
import { EnvironmentError } from '#runtime/environment-error.ts'

export interface TopologyOptions {
  readonly topology?: string
  readonly pattern?: string
  readonly commit?: string
  readonly home?: string
  readonly steering?: string
  readonly set: readonly string[]
}

const topologySetting = /^(?:topology\.)?([a-z-]+)(?:(?<=steering)\.mode)?=(.*)$/

export function addTopologyOptions(command: Command): Command {
  return addTopologyFile(command)
    .addOption(patternOption())
    .addOption(new Option('--commit <mode>', 'commit mode').choices([...commitModes]))
    .option('--home <region>', 'region that is normally primary')
    .addOption(steeringModeOption())
    .option('--set <key=value>', 'set a topology value, such as max-loss=2s (repeatable)', collectRepeatedOption, [])
}

export function runbookSettingOption(): Option {
  const description = 'set a runbook parameter, or any value by path, such as topology.commit=async (repeatable)'
  return new Option('--set <name=value>', description).argParser(collectRepeatedOption).default([])
}

export function patternOption(): Option {
  return new Option('--pattern <name>', 'disaster recovery pattern').choices(patternNames)
}

export function steeringModeOption(): Option {
  return new Option('--steering <mode>', 'how clients find a region').choices(steeringModes)
}

export function addTopologyFile(command: Command): Command {
  return command.option('--topology <name>', 'built-in topology such as five-regions, or a YAML file')
}

export function collectRepeatedOption(value: string, previous: readonly string[]): readonly string[] {
  return [...previous, value]
}

/**
 * Merges the topology file with the command-line options, which take precedence. Does not validate the result.
 * @throws EnvironmentError if options conflict
 * @throws RunbookInvalid if the file cannot be read or parsed, or a `--set` is malformed
 */
export async function mergeTopologyOptions(options: TopologyOptions): Promise<TopologySettings> {
  const file = options.topology === undefined ? {} : await loadTopology(options.topology)
  const { pattern, commit, home, steering } = options
  const short = expandShorthandOptions({ pattern, commit, home, steering }, options.set)
  return withOverrides(file, [...short.map((pair) => pair.join('=')), ...options.set])
}

/**
 * Returns [key, value] pairs for shorthand options such as `--commit`, which stand for `--set topology.KEY=VALUE`.
 * @throws EnvironmentError if a `--set` assigns a different value to the same key
 */
export function expandShorthandOptions(
  short: Readonly<Record<string, string | undefined>>,
  set: readonly string[],
): readonly (readonly [string, string])[] {
  return Object.entries(short).flatMap(([key, value]) => {
    if (value === undefined) return []
    const other = set
      .map((each) => topologySetting.exec(each))
      .find((match) => match?.[1] === key && parseValueOrText(match[2] ?? '') !== value)
    if (other === undefined) return [[key, value] as const]
    throw new EnvironmentError(`--${key} ${value} conflicts with --set ${other?.[0]}; remove one of them`)
  })
}

/** Builds and validates the topology. @throws EnvironmentError or RunbookInvalid if the options or file are invalid */
export async function topologyFromOptions(options: TopologyOptions): Promise<Topology> {
  const { topology, problems } = checkTopology(await mergeTopologyOptions(options))
  if (topology === null) throw new EnvironmentError(problems.map(formatProblem).join('; '))
  return topology
}
