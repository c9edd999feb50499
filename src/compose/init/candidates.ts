// Classifies each container of a compose file for `init`, for example as a database, a proxy or a one-off job.
import { type ComposeService, otherNames, statedPorts } from '../load/compose-model.ts'
import { findReplicationSource } from '../load/dependency-roles.ts'
import { type Outline, variablesOfService } from '../load/outline.ts'
import { listInstances } from '../load/placement.ts'
import { commandLine, configurationOf, recognize, type ServiceKind } from '../load/recognize.ts'
import type { Variables } from '../load/source-file.ts'
import type { Instance } from '../topology.ts'

export interface Candidate extends Instance {
  readonly settings: ComposeService
  /** `job` for a service that runs once. */
  readonly kind: ServiceKind | undefined
  /** The service's configuration, from `configurationOf`. */
  readonly text: string
  /** The service's own variables, including those that it reads from secrets. */
  readonly variables: Variables
  /** The service that this one replicates. */
  readonly replicaOf: string | undefined
}
export type Group = readonly Candidate[]

const jobName = /(?<![a-z])(init|setup|migrat\w+|seed|bootstrap|creator|install|prestart|create.?buckets?)(?![a-z])/
/** Matches a shell statement that only prepares files, or a part of a condition. */
const fileStatement =
  /^((if|then|else) +)?((chown|chmod|mkdir|cp|touch|echo|set|test|\[) |\w+=("[^"]*"|\S*)$|(then|else|fi)?$)/

/** Whether a job only prepares files. Such a job often has the image and the volume of the server that it prepares. */
function onlyPreparesFiles({ entrypoint, command }: ComposeService): boolean {
  const script = commandLine(entrypoint, command)
    .replaceAll(/^\s*#.*/gm, '')
    .replace(/^\S*sh -\w*c\s+["']?/, '')
    .replace(/["']\s*$/, '')
  return script !== '' && script.split(/[;&|\n]/).every((statement) => fileStatement.test(statement.trim()))
}

export const namesOf = (group: Group): string[] => group.map(({ service }) => service)
export const textOf = (group: Group): string => group.map(({ text }) => text).join('\n')
/** `db` for `db-1` and `db-a`. */
export const stemOf = ({ service }: Candidate): string => service.replace(/[-_]?\d+$|[-_][a-z]$/, '')

export function listCandidates(outline: Outline): Group {
  return listInstances(outline)
    .map((instance): Candidate => {
      const settings = outline.services.get(instance.source)!
      const restarts = ['always', 'unless-stopped'].includes(String(settings['restart']))
      const seemsToExit = jobName.test(instance.source) || onlyPreparesFiles(settings)
      const isJob = instance.role === 'job' || (seemsToExit && !restarts)
      const kind = isJob ? 'job' : recognize(instance.source, settings)
      const replicaOf = findReplicationSource(outline, instance.source)
      const variables = variablesOfService(outline, instance.source)
      return { ...instance, settings, kind, text: configurationOf(settings), variables, replicaOf }
    })
    .toSorted((left, right) => left.service.localeCompare(right.service, 'en', { numeric: true }))
}

/** Whether a service depends on one of the group, or names it in its configuration. */
export function uses({ settings, text }: Candidate, group: Group): boolean {
  const words = [...Object.keys(settings.depends_on), ...[text, ...settings.links].join(' ').split(/[^\w.-]+/)]
  return group.some((other) => [other.source, ...otherNames(other.settings)].some((name) => words.includes(name)))
}

export const portsOf = ({ settings }: Candidate): readonly number[] => statedPorts(settings)
