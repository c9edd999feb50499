// Removes passwords from the parts of a runbook that can contain them, before it is displayed or stored.
import type { ExecSpec } from '#schema/runbook/custom-steps.ts'
import { allLeaves, faultCommandsOf, mapSteps } from '#schema/runbook/runbook-steps.ts'
import { parameterValues, type Runbook, type SingleStep } from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { mapStrings } from '#util/json-strings.ts'
import { loadHostConfig } from '#util/config.ts'
import { listServices } from '#world/registry.ts'
import {
  findSecrets,
  findVariableSecrets,
  isSensitiveName,
  type Redact,
  redactor,
  withPublicNames,
} from '#util/secrets.ts'
import { shellQuote } from '#util/shell-quote.ts'
import { isSubstitution, redactArguments, redactScript } from './shell-redaction.ts'

export function findRunbookSecrets(runbook: Runbook): readonly string[] {
  const steps = allLeaves(runbook).map(({ step }) => step)
  const inCommands = steps.map((step) => step.exec?.command ?? faultCommandsOf(step)).flatMap(findSecrets)
  const requests = steps.map((step) => step.http ?? step['wait-for'])
  const others = [...requests, runbook['abort-when']?.probes, parameterValues(runbook)]
  return [...inCommands.filter((secret) => !isSubstitution(secret)), ...others.flatMap(findSecrets)]
}

/** The commands, or their arguments, that run on this machine. */
export function hostCommandsOf(runbook: Runbook): readonly string[] {
  return allLeaves(runbook).flatMap(({ step }) =>
    step.exec && !step.exec.in ? step.exec.command : Object.values(faultCommandsOf(step) ?? {}),
  )
}

/** Returns a function that removes the `known` passwords and those found in the runbook's steps, probes and parameters. */
export function runbookRedactor(runbook: Runbook, known: readonly string[] = []): Redact {
  return redactor([...known, ...findStepSecrets(runbook)])
}

/** The secrets that the runbook's steps contain or could print. */
export function findStepSecrets(runbook: Runbook): readonly string[] {
  return [...findRunbookSecrets(runbook), ...findCommandSecrets(runbook)]
}

/**
 * Finds the secrets that a command could print. Commands on the host inherit all variables, including those that the
 * runbook does not mention.
 */
function findCommandSecrets(runbook: Runbook): readonly string[] {
  const commands = hostCommandsOf(runbook)
  return commands.length === 0 ? [] : findShellSecrets(runbook.topology, new Set(commands.join(' ').split(/\W+/)))
}

/** The secrets in this process's variables whose names are sensitive or among `words`. They are never stored. */
export function findShellSecrets(topology: Topology, words: ReadonlySet<string> = new Set()): readonly string[] {
  const used = Object.entries(loadHostConfig().environment).filter(([name]) => words.has(name) || isSensitiveName(name))
  const names = [...topology.regions, ...listServices(topology).map(({ service }) => service)]
  return withPublicNames(findVariableSecrets(used, names), names)
}

const keptOptions = new Set(['--topology', '--out', '--junit', '--world', '--service', '--case'])

/** Formats a `firedrill` command. Keeps paths and names, which may contain a password such as `redis` by coincidence. */
export function redactCommand(argv: readonly string[], redact: Redact): string {
  const words = argv.map((word, index) => (index <= 2 || keptOptions.has(argv[index - 1]!) ? word : redact(word)))
  return words.map(shellQuote).join(' ')
}

function redactExec({ command, ...rest }: ExecSpec, redact: Redact): ExecSpec {
  const shown = typeof command === 'string' ? redactScript(command, redact) : redactArguments(command, redact)
  return { command: shown, ...mapStrings(rest, redact) }
}

/** @throws EnvironmentError if redaction would hide what a command does */
export function redactStep<Step extends SingleStep>(step: Step, redact: Redact): Step {
  const { http, name, note, notes, manual, 'wait-for': awaited } = step
  const commands = mapStrings(faultCommandsOf(step) ?? {}, (script) => redactScript(script, redact))
  const fault = step.fault && { ...step.fault, ...commands }
  const exec = step.exec && redactExec(step.exec, redact)
  const wait = awaited?.event === undefined ? mapStrings(awaited, redact) : awaited
  return { ...step, fault, exec, 'wait-for': wait, ...mapStrings({ http, name, note, notes, manual }, redact) }
}

/** @throws EnvironmentError if redaction would hide what a command does */
export function redactRunbook(runbook: Runbook, redact: Redact): Runbook {
  const { parameters, 'abort-when': conditions } = runbook
  return {
    ...runbook,
    ...mapStrings({ parameters, 'abort-when': conditions }, redact),
    method: mapSteps(runbook.method, (step) => redactStep(step, redact)),
    backup: runbook.backup?.map((step) => redactStep(step, redact)),
    failover: runbook.failover?.map((step) => redactStep(step, redact)),
    rollback: runbook.rollback.map((step) => redactStep(step, redact)),
  }
}
