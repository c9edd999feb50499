// The registry of fault handlers.
import type { FaultKind } from '#protocol/faults.ts'
import type { Topology } from '#protocol/topology.ts'
import type { FaultHandler } from './fault.ts'
import { containerKill } from './faults/container-kill.ts'
import { containerPause } from './faults/container-pause.ts'
import { cpuStarvation } from './faults/cpu-starvation.ts'
import { linkDegrade } from './faults/link-degrade.ts'
import { memoryLimit } from './faults/memory-limit.ts'
import { partition } from './faults/partition.ts'
import { powerLoss } from './faults/power-loss.ts'
import { processCrash } from './faults/process-crash.ts'
import { regionFreeze } from './faults/region-freeze.ts'
import { dnsFail, healthCheckBlind } from './faults/steering-faults.ts'

export type FaultHandlers = { readonly [Kind in FaultKind]?: FaultHandler<Kind> }

const genericHandlers: FaultHandlers = {
  'power-loss': powerLoss,
  partition,
  'link-degrade': linkDegrade,
  'region-freeze': regionFreeze,
  'container-pause': containerPause,
  'container-kill': containerKill,
  'process-crash': processCrash,
  'cpu-starvation': cpuStarvation,
  'memory-limit': memoryLimit,
}

const steeringHandlers: FaultHandlers = { 'dns-fail': dnsFail, 'health-check-blind': healthCheckBlind }

const handlersByStack = new Map<string, FaultHandlers>()
const allHandlers: FaultHandlers = { ...genericHandlers, ...steeringHandlers }

/** Adds a stack's own fault kinds. Stacks that share a kind must share its handler. */
export function registerFaults(stackName: string, handlers: FaultHandlers): void {
  handlersByStack.set(stackName, handlers)
  Object.assign(allHandlers, handlers)
}

export function supportsFault({ stack, steering }: Pick<Topology, 'stack' | 'steering'>, kind: string): boolean {
  if (Object.hasOwn(steeringHandlers, kind)) return steering !== undefined
  return Object.hasOwn(genericHandlers, kind) || Object.hasOwn(handlersByStack.get(stack) ?? {}, kind)
}

/** @throws RangeError if no registered stack has this kind */
export function handlerOf(kind: string): FaultHandler {
  if (Object.hasOwn(allHandlers, kind)) return allHandlers[kind as FaultKind] as FaultHandler
  throw new RangeError(`unknown fault kind ${JSON.stringify(kind)}. Use one of: ${Object.keys(allHandlers).join(', ')}`)
}
