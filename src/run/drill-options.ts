// The input and the result of one drill.
import type { AppStateEvidence } from '#schema/record/app-state.ts'
import type { DrillFolder } from '#evidence/drill-folder.ts'
import type { Progress } from '#extensions/progress.ts'
import type { SharedCpuMonitor } from '#observe/machine/shared-cpu-monitor.ts'
import type { ExitMonitor } from '#observe/services/exit-monitor.ts'
import type { LoadedRunbook } from '#plan/runbook/validate.ts'
import type { Journal } from '#schema/journal/journal.ts'
import type { Operation } from '#schema/load/operation.ts'
import type { AppRestart } from '#schema/record/evidence.ts'
import type { AppSpeed } from '#schema/runbook/calibration.ts'
import type { Target } from '#schema/topology/service.ts'
import type { RunningWorld } from '#world/running-world.ts'
import type { StepProvider } from './context.ts'
import type { FreshWorld } from './fresh-world.ts'
import type { ConfirmPrompt } from './live/live-drill.ts'
import type { RestartContext } from './reset/restart-apps.ts'

export interface DrillOptions extends Pick<RestartContext, 'startup'> {
  readonly world: RunningWorld
  readonly loaded: LoadedRunbook
  /** Parent folder of `<time>-<runbook>/` and `latest`, usually `drills`. */
  readonly drillsFolder: string
  readonly seed: number
  /** Selects the candidate of an ambiguous role such as `a standby`: from 0 to `countTargetChoices` - 1. */
  readonly targetChoice?: number | undefined
  /** Extra time under load before the first step, 0 to 2000, which varies the fault's timing between runs. */
  readonly leadInMs?: number | undefined
  /** Command line that reproduces the drill, shown in the report. */
  readonly command?: readonly string[]
  readonly progress: Progress
  /** Terminal prompt for `manual` steps. The dashboard can also answer them. Null skips them. */
  readonly approve: ConfirmPrompt | null
  /** The credentials of an external system, which a `command` fault could print. */
  readonly secrets?: readonly string[]
  /** A label for the drill's `command` faults, by which `fault heal --job` finds them. */
  readonly job?: string | undefined
  /** The person who runs the drill, as recorded in its journal. Default: the login name. */
  readonly operator?: string | undefined
  /** Ctrl-C: the drill heals, stops its load, writes what it has, and resolves with verdict `unknown`. */
  readonly signal: AbortSignal
  /** Ends every `hold` without `until` at once. The drill then ends as planned, and can still pass. */
  readonly finish?: AbortSignal | undefined
  /** Aborted, together with `signal`, when the world lock is lost. The drill then leaves faults and load untouched. */
  readonly lost?: AbortSignal | undefined
  readonly cpuMonitor?: SharedCpuMonitor | undefined
  readonly exits?: ExitMonitor
  readonly unreachedStore?: Target | undefined
  /** The app's speed as an earlier drill measured it. If set, this drill uses it and so gets the same rate. */
  readonly speed?: AppSpeed | undefined
  readonly stepProvider?: StepProvider
  /** Without a fresh world, a rule that needs a longer healthy period stays unknown. */
  readonly freshWorld?: FreshWorld | undefined
  /** Set if the drill is one case of a runbook. */
  readonly case?: {
    /** The restarts that have prepared the world for this case. */
    readonly restarts: readonly AppRestart[]
    readonly followsCase: boolean
    /** Writes of the earlier cases, which must survive like this case's own marker keys. */
    readonly earlierWrites: readonly Operation[]
    /** The evidence of the case at rest that has just run. */
    readonly stateAtRest?: AppStateEvidence | undefined
    readonly createPlace: (neededBytes: number) => Promise<DrillPlace>
  }
}

export interface DrillPlace {
  readonly folder: DrillFolder
  /** The unique name from which the drill's keys and ledger IDs derive. */
  readonly drill: string
  readonly hadLeftoverState: boolean
}

export interface DrillResult {
  readonly journal: Journal
  readonly folder: string
}
