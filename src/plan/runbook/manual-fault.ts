// Parses and injects manual faults, which belong to no drill and last until they expire.
import { randomBytes } from 'node:crypto'
import type { FaultSpec } from '#schema/faults/faults.ts'
import { readRoles } from '#extensions/registry.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { type LedgerEntry, manualDrill } from '#schema/world/wan.ts'
import { UserError } from '#util/errors.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { FaultUnproven } from '#chaos/fault.ts'
import { healFault, injectFault, proveFault } from '#chaos/inject.ts'
import { type FaultParameter, faultSchema } from '#chaos/fault-schema.ts'
import type { Problem } from '#schema/problem.ts'
import { firedrill } from '#world/host/checkout.ts'
import { faultSemanticProblems } from '../checks/semantics.ts'
import { problemsOf, problemText } from '../files/problems.ts'
import { parseNode, valueOfNode } from '../files/option-value.ts'
import { checkWith, chooseReadings, otherReadingOf } from '../files/scalars.ts'
import { findUnknownSiteInTarget, insertSiteNames } from '../topology/site-names.ts'
import { createChoosers, hasRole, resolveTarget } from './role-targets.ts'

/** The fault specification is invalid. Nothing was injected. */
export class FaultInvalid extends UserError {
  override readonly name = 'FaultInvalid'
}

export interface FaultArguments {
  readonly kind: string
  readonly target: string
  /** The duration (default: 10 minutes). */
  readonly for?: string
  /** `key=value`, as in a runbook: `loss=0.1`, `flap.down=2s`. */
  readonly set: readonly string[]
}

/** A validation error in one field of a fault. */
export interface FaultProblem {
  readonly field: string
  readonly message: string
}

/** No drill renews or heals a manual fault, so it always needs an expiry. */
export const faultDurationParameter: FaultParameter = {
  name: 'for',
  description: 'A duration such as 30s or 2m, at most 1h',
  choices: [],
  default: '10m',
  required: false,
}

/** Returns a unique ID, so that a heal still in progress cannot remove the ledger entry of a later fault. */
function newId(kind: string): string {
  return `${kind}-${randomBytes(3).toString('hex')}`
}

/** Validates a fault, in runbook form but without an ID, against the schema and the world's sites. */
export function readFault(
  topology: Topology,
  raw: Readonly<Record<string, unknown>>,
): { readonly spec: FaultSpec } | { readonly problems: readonly FaultProblem[] } {
  const id = newId(/^[a-z-]+$/.exec(String(raw['kind']))?.[0] ?? 'fault')
  const root = { for: faultDurationParameter.default, ...raw, id }
  const parsed = faultSchema().safeParse(root)
  const problems = parsed.success ? [] : problemsOf(faultSchema(), root)
  const isReported = problems.some(({ path }) => path.length === 0 || path[0] === 'kind' || path[0] === 'target')
  const unknown = isReported ? null : findUnknownSiteInTarget(topology, raw['kind'], String(raw['target']))
  if (parsed.success && unknown === null) return { spec: parsed.data }
  const named = problems.map((problem) => ({ ...problem, expected: insertSiteNames(topology, problem.expected) }))
  const all: readonly Problem[] = unknown === null ? named : [...named, { path: ['target'], ...unknown }]
  return { problems: toFaultProblems(all, 'kind') }
}

/** Finds problems that the schema cannot detect: contradictory settings, or a fault without any effect. */
export function checkFaultSemantics(topology: Topology, spec: FaultSpec): readonly FaultProblem[] {
  return toFaultProblems(faultSemanticProblems(topology, spec), 'target')
}

function toFaultProblems(problems: readonly Problem[], defaultField: string): readonly FaultProblem[] {
  return problems.map((problem) => ({ field: problem.path.join('.') || defaultField, message: problemText(problem) }))
}

/** Returns the fault as a runbook would state it, without an ID. @throws FaultInvalid */
export function faultOfArguments(args: FaultArguments): Record<string, unknown> {
  const { kind, target } = args
  const root: Record<string, unknown> = { kind, target }
  const otherReading: Record<string, unknown> = {}
  for (const setting of args.set) {
    set(root, setting, valueOfNode)
    set(otherReading, setting, otherReadingOf)
  }
  if (args.for !== undefined) root['for'] = args.for
  return chooseReadings(root, otherReading, checkWith(faultSchema())) as Record<string, unknown>
}

/** @throws FaultInvalid */
export function parseFaultArguments(topology: Topology, args: FaultArguments): FaultSpec {
  const read = readFault(topology, faultOfArguments(args))
  const problems = 'problems' in read ? read.problems : checkFaultSemantics(topology, read.spec)
  if ('spec' in read && problems.length === 0) return read.spec
  throw new FaultInvalid(
    `${problems.map(({ field, message }) => `${field}: ${message}`).join('; ')}; see: ${firedrill} list faults`,
  )
}

const settable = /^(?!(?:id|kind|target)=)([a-z][a-z-]*)(?:\.([a-z][a-z-]*))?=(.*)$/s

function set(root: Record<string, unknown>, setting: string, read: typeof valueOfNode): void {
  const match = settable.exec(setting)
  const [, key, inner, text] = match ?? []
  if (key === undefined || text === undefined)
    throw new FaultInvalid(`invalid --set ${JSON.stringify(setting)}; use key=value, such as loss=0.1`)
  const node = parseNode(text)
  if (node === undefined) throw new FaultInvalid(`--set ${setting}: the value is not valid YAML`)
  const value = read(node)
  root[key] = inner === undefined ? value : { ...(root[key] as object | undefined), [inner]: value }
}

/**
 * @returns the ledger entry, and a promise of evidence that the fault took effect. If verification fails, the fault is
 * healed and the promise rejects with FaultUnproven.
 * @throws TargetUnresolved, FaultImpossible or NothingToBreak, before anything is injected
 */
export async function injectManualFault(
  world: RunningWorld,
  spec: FaultSpec,
): Promise<{ readonly entry: LedgerEntry; readonly proven: Promise<string> }> {
  const roles = hasRole(spec) ? await readRoles(world) : { members: [] }
  const choose = createChoosers()(Math.random)
  const { entry } = await injectFault(world, manualDrill, resolveTarget(world.topology, spec, roles, choose))
  return { entry, proven: verifyOrRollBack(world, entry) }
}

async function verifyOrRollBack(world: RunningWorld, entry: LedgerEntry): Promise<string> {
  try {
    return await proveFault(world, entry)
  } catch (error) {
    const healed = await healFault(world, entry)
    throw error instanceof FaultUnproven
      ? new FaultUnproven(`${error.message}; the fault was rolled back: ${healed}`)
      : error
  }
}
