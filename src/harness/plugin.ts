// The only module of src/harness/, chaos/ and src/world/ that a stack may import. See "Adding a stack" in HACKING.md.

// The stack.
export type { Stack } from './stack.ts'

// Topologies and runbooks.
export type { TopologyDraft } from './stack.ts'
export { checkLayout } from './runbook/layout-problems.ts'
export { type Problem, RunbookInvalid } from './runbook/problems.ts'
export { readSourceFile, type SourceFile } from './runbook/source-file.ts'

// Containers.
export type { DockerAt, PrepareContext, PreparedStack, ReadyOptions, StartContext } from '#world/deployment.ts'
export { composeCli } from '#world/docker/compose.ts'
export { DecisionNeeded } from '#world/existing.ts'
export type { Gateway, GatewayCall } from '#world/gateway.ts'
export { readClockOffset } from '#world/host-clocks.ts'
export type { ContainerWorld } from '#world/running-world.ts'
export { readAgents, steeringProblems, waitForSteering } from '#world/steering/agents.ts'
export { HostUnreachable } from '#world/swarm/host-client.ts'
export { recreateCommand } from '#world/topology-environment.ts'

// Drills.
export type { CommandListener, FinalStateContext, FinalStateReader, OperatorCommand } from './stack.ts'
export { monitorRivalPrimaries } from './drill/final-state/recovery-wait.ts'

// Faults.
export { claimsOfOtherFaults } from '#chaos/conflicts.ts'
export { type Fault, FaultUnproven, NothingToBreak } from '#chaos/fault.ts'
export { clockSkew } from '#chaos/faults/clock-skew.ts'
export { commandFault } from '#chaos/faults/command.ts'
export { diskLoss } from '#chaos/faults/disk-faults.ts'
export { processCrashWith } from '#chaos/faults/process-crash.ts'
export { inspectContainers } from '#chaos/proof/containers.ts'
export { runInside, runningContainerNames, runningServicesOf } from '#chaos/proof/network-probes.ts'
export { ContainerProcesses } from '#chaos/proof/processes.ts'
export { servicesOf } from '#chaos/proof/targets.ts'
export { proveWanPath } from '#chaos/proof/wan-path.ts'
export type { FuzzScenario } from './fuzz-profile.ts'

// Analysis.
export type { Analysis, AnalysisInput, AnalyzedIncident } from './measure/analysis.ts'
export type { AckedWrite } from './measure/history/operations.ts'
export type { DrillRecord } from './measure/record.ts'
export { promotionMsOf } from './measure/services/pools.ts'
export type { StackDescription } from './stack.ts'

// Rules.
export { alwaysApplies, fail, noneOf, type Outcome, pass, pending, type Rule, unknown } from './rules/rule.ts'
export type { Observation, Observer } from './observer.ts'

// Status and fuzzing.
export type { StatusContext } from './stack.ts'

// Commands.
export type { CommandContext } from './stack.ts'
