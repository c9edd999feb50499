// The topology's options of `up`, as a runbook's `topology` block states them.
import { type Command, Option } from 'commander'
import { patternNames } from '#protocol/patterns/patterns.ts'
import { steeringNames } from '#protocol/steering.ts'
import { commitModes, type Topology } from '#protocol/topology.ts'
import { problemWords } from '#runbook/problems.ts'
import { valueOf } from '#runbook/read-yaml.ts'
import { checkTopology, loadTopology, type StatedTopology } from '#runbook/topology-file.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'

export interface TopologyOptions {
  readonly topology?: string
  readonly pattern?: string
  readonly commit?: string
  readonly home?: string
  readonly steering?: string
  readonly set: readonly string[]
}

const topologySetting = /^(?:topology\.)?([a-z-]+)=(.*)$/

export function addTopologyOptions(command: Command): Command {
  return addTopologyFile(command)
    .addOption(patternOption())
    .addOption(new Option('--commit <mode>', 'what confirms an acknowledged write').choices([...commitModes]))
    .option('--home <region>', 'the region that is primary when all is well')
    .addOption(new Option('--steering <way>', 'how clients find the write region').choices([...steeringNames]))
    .option('--set <key=value>', 'any value of the topology, such as max-loss=2s (repeatable)', collect, [])
}

export function patternOption(): Option {
  return new Option('--pattern <name>', 'what standby regions run').choices(patternNames)
}

export function addTopologyFile(command: Command): Command {
  return command.option('--topology <name>', 'the world: a shipped topology such as five-regions, or a YAML file')
}

export function collect(value: string, previous: readonly string[]): readonly string[] {
  return [...previous, value]
}

/**
 * What the file states, then what the options do; not checked yet.
 * @throws EnvironmentError for a `--set` that is no setting
 * @throws RunbookInvalid for a file that can't be read, or is none
 */
export async function statedBy(options: TopologyOptions): Promise<StatedTopology> {
  const values: Record<string, unknown> =
    options.topology === undefined ? {} : { ...(await loadTopology(options.topology)) }
  for (const each of options.set) {
    const match = topologySetting.exec(each)
    if (match?.[1] === undefined)
      throw new EnvironmentError(
        `--set: expected key=value with a key of the topology, such as max-loss=2s, saw ${JSON.stringify(each)}`,
      )
    values[match[1]] = valueOf(match[2] ?? '')
  }
  const { pattern, commit, home, steering } = options
  return { ...values, ...Object.fromEntries(shortOptions({ pattern, commit, home, steering }, options.set)) }
}

/**
 * Those that are given of the options that are short for `--set topology.KEY=VALUE`.
 * @throws EnvironmentError where a `--set` gives the same key another value
 */
export function shortOptions(
  short: Readonly<Record<string, string | undefined>>,
  set: readonly string[],
): readonly (readonly [string, string])[] {
  return Object.entries(short).flatMap(([key, value]) => {
    if (value === undefined) return []
    const other = set
      .map((each) => topologySetting.exec(each))
      .find((match) => match?.[1] === key && valueOf(match[2] ?? '') !== value)
    if (other === undefined) return [[key, value] as const]
    throw new EnvironmentError(`expected one ${key}, saw --${key} ${value} and --set ${other?.[0]}: leave one out`)
  })
}

/** @throws EnvironmentError that names the value, and what `statedBy` throws */
export async function topologyFrom(options: TopologyOptions): Promise<Topology> {
  const { topology, problems } = checkTopology(await statedBy(options))
  if (topology === null) throw new EnvironmentError(problems.map(problemWords).join('; '))
  return topology
}
