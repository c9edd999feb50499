// Replaces `cases: built-in` in a runbook with the built-in cases that the `run` command selects. The replacement is
// made in the YAML syntax tree, so that the runbook's parameters are substituted in those cases too.
import type { Document } from 'yaml'
import type { Problem } from '#schema/problem.ts'
import { builtInCases } from '#schema/runbook/runbook.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { needsDependency } from '../runbook/store-cases.ts'
import { uniqueCaseName } from './subjects.ts'
import { type CaseSteps, caseTable } from './table.ts'

/** A case in the syntax of a runbook file. */
interface DrillCase {
  readonly name: string
  readonly kind: string
  readonly services: readonly string[]
  readonly method: CaseSteps
}

export function listDrillCases(topology: Topology): readonly DrillCase[] {
  const cases: DrillCase[] = []
  for (const { name: kind, inRun, steps } of caseTable)
    for (const subject of inRun?.(topology) ?? []) {
      const services = [subject.service]
      cases.push({ name: uniqueCaseName(services, kind, cases), kind, services, method: steps(subject) })
    }
  return cases
}

export const hasBuiltInCases = (document: Document): boolean => document.get('cases') === builtInCases

/** @param topology null if the runbook's own `topology` block configures the stack, which then has no user services */
export function expandBuiltInCases(document: Document, topology: Topology | null): Problem | null {
  if (!hasBuiltInCases(document)) return null
  const cases = topology === null ? [] : listDrillCases(topology)
  if (cases.length === 0) return { path: ['cases'], message: needsDependency }
  document.set('cases', document.createNode(cases, { aliasDuplicateObjects: false }))
  return null
}
