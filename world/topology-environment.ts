// Reads a topology from a container's environment, and formats the options that select it.
import { storedTopology, type Topology } from '#protocol/topology.ts'
import { deploymentOf } from './registry.ts'

/** @param variables a container's environment, `NAME=value` each */
export function parseVariables(variables: readonly string[]): Readonly<Partial<Record<string, string>>> {
  return Object.fromEntries(
    variables.map((each) => [each.slice(0, each.indexOf('=')), each.slice(each.indexOf('=') + 1)]),
  )
}

/** @param variables a container's environment as `NAME=value` entries */
export function topologyOf(variables: readonly string[]): Topology {
  return storedTopology.parse(JSON.parse(parseVariables(variables)['FIREDRILL_TOPOLOGY'] ?? 'null'))
}

/** Like `topologyOf`, but returns null if the variables are invalid. */
export function readTopology(variables: readonly string[]): Topology | null {
  try {
    return topologyOf(variables)
  } catch {
    return null
  }
}

/** Returns the command line that recreates a world. @param topology null for the default topology */
export function recreateCommand(world: string, topology: Topology | null): string {
  return `./firedrill up --recreate --world ${world}${topology === null ? '' : topologyOptions(topology)}`
}

/** Formats the options that select a topology for a shell, each with a leading space. */
export function topologyOptions(topology: Topology): string {
  const words = deploymentOf(topology).commandOptions(topology)
  return words.map((word) => ` ${shellQuote(word)}`).join('')
}

export function shellQuote(word: string): string {
  return /^[\w./:=@%+,-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}
