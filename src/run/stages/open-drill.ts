// Creates a drill's folder, its live file and its components. Nothing is started yet.
import { basename, resolve } from 'node:path'
import { createDrillFolder, drillName } from '#evidence/drill-folder.ts'
import {
  findRunbookSecrets,
  findStepSecrets,
  redactCommand,
  redactRunbook,
  runbookRedactor,
} from '#evidence/redaction.ts'
import { withholdingText } from '#evidence/withheld-text.ts'
import type { Observation } from '#extensions/observer.ts'
import { alsoShown } from '#extensions/progress.ts'
import { Collector } from '#observe/collector.ts'
import { monitorHosts } from '#observe/machine/host-monitor.ts'
import { loadPartOf } from '#observe/requests/data-set-load.ts'
import { durationOf } from '#plan/runbook/duration.ts'
import type { Failure } from '#schema/record/evidence.ts'
import { expectedOperations } from '#schema/runbook/runbook-load.ts'
import { messageOf } from '#util/errors.ts'
import type { Redact } from '#util/secrets.ts'
import { userName } from '#world/host/checkout.ts'
import { hasContainers } from '#world/running-world.ts'
import { AbortMonitor, abortMonitorOptions } from '../abort/abort-monitor.ts'
import { evaluateProbe } from '../abort/probes.ts'
import type { DrillOptions, DrillPlace } from '../drill-options.ts'
import type { DrillScope, Run } from '../drill-scope.ts'
import { LiveDrillFile } from '../live/live-drill.ts'
import { recordLeftoverState } from '../reset/leftover-state.ts'
import type { CountedAreas } from '../steps/isolation.ts'
import { StepRunner } from '../steps/steps.ts'
import type { Readiness } from './get-ready.ts'

/** Disk space for container logs, the report and samples. */
const recordBaseBytes = 64 * 2 ** 20
/** One line of ops.ndjson, plus the write's entry in the final reads. */
const operationBytes = 600

export async function openDrill(options: DrillOptions, readiness: Readiness): Promise<DrillScope> {
  const { world, loaded, progress, signal } = options
  const startedAt = new Date()
  const redactSteps = runbookRedactor(loaded.runbook)
  const redact: Redact = (text) => redactSteps(world.redact(text))
  const runbook = redactRunbook(loaded.runbook, redact)
  const parts = readiness.dataSets.map(({ dataSet }, index) => loadPartOf(dataSet, index, runbook, options.seed))
  const minMs = options.finish === undefined ? durationOf(runbook).minMs : 0
  const count = parts.reduce((sum, part) => sum + expectedOperations(part.runbook.load, minMs), 0)
  const bytes = recordBaseBytes + Math.ceil(count) * operationBytes
  const { folder, drill, hadLeftoverState } = await (options.case?.createPlace(bytes) ??
    createPlace(options, startedAt, bytes))
  if (hasContainers(world)) await world.storeSecrets(findRunbookSecrets(loaded.runbook))
  const { atNs: originNs, wallMs: originWallMs } = await world.wan.readClocks()
  const live = new LiveDrillFile({
    world: world.name,
    drill,
    folder: resolve(folder.path),
    runbookName: loaded.name,
    runbook,
    startedAt: startedAt.toISOString(),
  })
  await live.open()
  const header = {
    drill,
    runbookName: loaded.name,
    command: options.command === undefined ? null : redactCommand(options.command, redact),
    world: world.name,
    startedAt: startedAt.toISOString(),
    originNs,
    hadLeftoverState,
  }
  const collector = new Collector(
    world,
    parts,
    alsoShown(withholdingText(folder.files, runbook), progress.display),
    redact,
  )
  const { clocks, dataSets: baselines } = readiness
  const run = withSteps({ options, drill, header, folder, live, collector, clocks, baselines }, redact)
  return {
    run,
    collector,
    world,
    runbook,
    redact,
    originNs,
    originWallMs,
    progress,
    signal,
    followsCaseAtRest: options.case?.stateAtRest !== undefined,
  }
}

async function createPlace(
  { world, loaded, drillsFolder }: DrillOptions,
  now: Date,
  bytes: number,
): Promise<DrillPlace> {
  const folder = await createDrillFolder(drillsFolder, drillName(loaded.name, now), bytes)
  return { folder, drill: basename(folder.path), hadLeftoverState: await recordLeftoverState(world, loaded.runbook) }
}

type OpenedRun = Omit<Run, 'steps' | 'hosts' | 'abortMonitors' | 'signal' | 'observations'>

/** Adds the step runner, and the monitors that can interrupt it. */
function withSteps(opened: OpenedRun, redact: Redact): Run {
  const { options, drill, folder, live, collector, baselines } = opened
  const { runbook } = options.loaded
  const observations: Observation[] = []
  const epochsBefore = baselines.map(({ epoch }) => epoch?.epoch ?? 0)
  const probes = (runbook['abort-when']?.probes ?? []).map((probe) => async (): Promise<Failure | null> => {
    const failure = await evaluateProbe(steps.scopeOf('abort-when'), probe, collector.clock).catch(
      (error: unknown) => ({ reason: `the probe could not be evaluated: ${messageOf(error)}`, isSystemAtFault: false }),
    )
    return failure && { ...failure, reason: redact(failure.reason) }
  })
  const counted: CountedAreas = (areas, sinceNs) => steps.countedAreas(areas, sinceNs)
  const abortMonitors = collector.loads.map((load, index) => {
    const common = abortMonitorOptions(collector, load, counted)
    return new AbortMonitor(index === 0 ? { ...common, probes } : { ...common, of: ` of ${load.dataSet.name}` })
  })
  const hosts = monitorHosts(options.world, collector, options.signal)
  // A full disk interrupts the drill like Ctrl-C, because unrecorded data cannot be measured.
  const signal = AbortSignal.any([options.signal, hosts.signal, folder.broken])
  const steps: StepRunner = new StepRunner({
    ...options,
    runbook,
    locations: options.loaded.locations,
    followsCase: options.case?.followsCase,
    redact,
    secrets: [...(options.secrets ?? []), ...findStepSecrets(runbook)],
    hosts,
    collector,
    epochsBefore,
    originNs: opened.header.originNs,
    observations,
    // An abort condition stops only the method. Final reads and checks still run.
    signal: AbortSignal.any([signal, ...abortMonitors.map((abortMonitor) => abortMonitor.signal)]),
    drill,
    listener: live,
    approve: async (question, asking) => {
      if (options.approve === null) return null
      const { approved, from } = await live.confirmPrompt(question, options.approve, asking)
      const place = from === 'dashboard' ? 'in the dashboard' : 'at the terminal'
      return { approved, by: `${options.operator ?? userName()} ${place}` }
    },
  })
  return { ...opened, signal, observations, abortMonitors, steps, hosts }
}
