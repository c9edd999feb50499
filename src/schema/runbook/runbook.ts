// The runbook schema. Parsing converts durations to milliseconds. The descriptions are the source of the runbook
// reference and of runbooks/runbook.schema.json.
import { z } from 'zod'
import { providerChoice } from '../faults/database-failover.ts'
import { anomalyKinds } from '../journal/consistency.ts'
import { messageAnomalyKinds } from '../journal/delivery.ts'
import { anyText, lineOfText, nonEmptyText, operatorCommands } from '../names.ts'
import { regionName, regionNameRule } from '../topology/sites.ts'
import { shiftSpec, trafficKinds, trafficRegion } from '../steering/commands.ts'
import type { Topology } from '../topology/topology.ts'
import {
  clientTimeoutMs,
  durationText as duration,
  durationWithin,
  positiveDurationText as someTime,
} from '../values.ts'
import { anyFault, type FaultSpec } from '../faults/faults.ts'
import { calibration } from './calibration.ts'
import { anomalyLimit, lowerBound } from './count-bounds.ts'
import { objectiveSource } from './objective-source.ts'
import { awaitedProbes, execSpec, httpSpec, startSpec } from './custom-steps.ts'
import { advice } from './runbook-advice.ts'
import { abortConditions, expectation, hypothesis } from './runbook-conditions.ts'
import { load } from './runbook-load.ts'
import { drillTraits } from './traits.ts'

const parameterValue = z.union([anyText, z.number(), z.boolean()], {
  error: 'expected text, a number, true or false',
})
export type ParameterValue = z.infer<typeof parameterValue>

/** A value that replaces `${name}` in the runbook's other values. */
const parameter = z.union(
  [
    parameterValue,
    z.strictObject({
      default: parameterValue.meta({ description: 'The value to use unless `--set` overrides it.' }),
      description: nonEmptyText.optional().meta({ description: 'The purpose of the parameter, shown by `--dry-run`.' }),
      'one-of': z.array(parameterValue).min(1).optional().meta({ description: 'The allowed values.' }),
    }),
  ],
  { error: 'expected text, a number, true, false, or { default: … }' },
)

/** The event kinds that a runbook can wait for. */
export const awaitedEvents = [
  'suspected',
  'failover-complete',
  'write-acked',
  'steady',
  'resynced',
  'home-primary',
] as const
export type AwaitedEvent = (typeof awaitedEvents)[number]

const actionMapping = z.strictObject({
  kind: z.enum(operatorCommands).meta({
    description:
      '`switchover` moves the primary to `to` without data loss, `failback` does the same to the home region, and `failover` forces an immediate promotion.',
  }),
  to: z
    .union([regionName, z.literal('standby').brand<'region'>()], { error: `expected ${regionNameRule}` })
    .optional()
    .meta({ description: 'The region that becomes the primary, or `standby`. Required for `switchover`.' }),
  'data-set': nonEmptyText.optional().meta({
    description: 'The data set to move. By default the command applies to every data set that it would move.',
  }),
  'accept-data-loss': z.boolean().default(false).meta({
    description: 'Fail over even if acknowledged writes will be lost. The stack refuses this if no write can be lost.',
  }),
  force: z.boolean().optional().meta({
    description: 'Skip the checks of a switchover or failback, and continue as a failover if the drain fails.',
  }),
  outcomes: z
    .array(z.enum(['completed', 'refused', 'aborted']))
    .min(1)
    .optional()
    .meta({
      description: 'The outcomes that pass the step: `completed` (the default), `refused` or `aborted`.',
    }),
  wait: z.boolean().default(true).meta({
    description:
      'Wait for the command to finish. If false, the drill continues immediately, and a rejected command is logged but does not fail the step.',
  }),
})
const actionMessage = 'expected failback, failover, or a command such as { kind: switchover, to: b }'
/** An operator command. Only `switchover` requires `to`. */
export const actionSpec = z.union(
  [
    z.enum(['failback', 'failover']).transform((kind): z.infer<typeof actionMapping> => ({
      kind,
      to: undefined,
      'data-set': undefined,
      'accept-data-loss': false,
      wait: true,
    })),
    actionMapping,
  ],
  { error: actionMessage },
)
export type ActionSpec = z.infer<typeof actionSpec>

const awaited = z.strictObject({
  event: z.enum(awaitedEvents).optional().meta({
    description:
      'The event to wait for. `suspected`: a controller suspects the primary or, before a recovery plan, the fault has begun. `failover-complete`: a new primary has taken over since the latest faults or action. `write-acked`: a write sent after the latest fault or action is acknowledged. `steady`: every client area meets the steady-state hypothesis. `resynced`: every standby is streaming. `home-primary`: the home region is the primary.',
  }),
  ...awaitedProbes,
  within: someTime.meta({
    description:
      "Timeout, after which the step fails. By default, the topology's limit for this event, or that for `suspected` with a probe.",
  }),
})

const holdKey = duration
  .optional()
  .meta({ description: 'Keep the load running for this duration, such as `30s` or `1m30s`.' })
const healKey = nonEmptyText.optional().meta({ description: 'Heal the fault with this `id`.' })
const actionKey = actionSpec.meta({ id: 'action' }).optional().meta({
  description:
    'Send an operator command to the controllers, or run the recovery plan: `failover`, `failback`, or a mapping such as `{ kind: switchover, to: b }`.',
})
const notesKey = nonEmptyText
  .optional()
  .meta({ description: 'Instructions for the participants. They are displayed and have no other effect.' })

/** The most steps in a runbook: enough for a 24-hour drill with a step every minute or two. */
export const maxSteps = 1000

export const commandKinds = ['action', 'exec', 'http', 'fence', ...trafficKinds] as const
const singleKinds = ['hold', 'fault', 'wait-for', 'manual', 'heal', 'start', 'note', ...commandKinds] as const
export const stepKinds = [...singleKinds, 'parallel'] as const

/** A rollback cannot inject faults or wait for a person. */
const rollbackKinds = ['hold', 'wait-for', 'heal', 'action', 'exec', 'http', ...trafficKinds] as const
const rollbackKeys = {
  hold: holdKey,
  heal: healKey,
  action: actionKey,
  exec: execSpec.optional().meta({ description: 'Run a command in a container or on the host.' }),
  http: httpSpec
    .optional()
    .meta({ description: 'Send an HTTP request to a service of the world, or to an external system.' }),
  'shift-traffic': shiftSpec.optional().describe("Move a percentage of a region's traffic to other regions."),
  drain: trafficRegion.optional().describe('Steer clients away from this region, such as `a` or `region of primary`.'),
  undrain: trafficRegion.optional().describe('Steer clients to this drained region again.'),
  name: lineOfText.optional().describe("The step's title in the output and the reports."),
  notes: notesKey,
}

const singleKeys = {
  ...rollbackKeys,
  fault: anyFault.optional(),
  start: startSpec.optional().meta({ description: 'Start stopped services, and wait until they are healthy.' }),
  fence: trafficRegion.optional().meta({
    description:
      "Stop every service of this region, even if it is cut off, as a cloud's control plane can. No heal starts them again; only `start` or a failback does.",
  }),
  until: z.literal('recovered').optional().meta({
    description:
      "End a `hold` early once service has recovered, or once it is certain that an app has missed `app-recovery`. After an emulated failover, the hold lasts longer than stated if it could not otherwise show a missed limit. If neither an emulated failover nor a cluster's `failover-complete` precedes the hold, it does not end early until the limit of `app-recovery` has passed, because the outage may be yet to come.",
  }),
  verifies: nonEmptyText.optional().meta({
    description:
      "The worker whose work this step [checks](../how-to/your-worker.md#other-jobs). The step is an `exec`, an `http` or a `wait-for` with a probe, and must fail unless the worker's successor has done a job. It counts only after the successor has taken over.",
  }),
  note: nonEmptyText.optional().describe('Add this text to the timeline.'),
  manual: nonEmptyText.optional().describe('An instruction or a question that a person confirms or declines.'),
  expect: expectation
    .optional()
    .meta({ description: 'Assertions about a `hold`, an `action` or a `wait-for`. Each is reported as an objective.' }),
}

/** The steps of a recovery plan respond to a fault, so they neither cause nor end one. */
const { fault: _fault, heal: _heal, action: _action, until: _until, expect: _expect, ...failoverKeys } = singleKeys
const failoverKinds = singleKinds.filter((kind) => !['fault', 'heal', 'action'].includes(kind))
const backupKeys = { name: singleKeys.name, notes: singleKeys.notes, exec: singleKeys.exec, http: singleKeys.http }

function exactlyOne(kinds: readonly string[]): [(value: object) => boolean, { readonly message: string }] {
  const has = (value: object): number => kinds.filter((kind) => Reflect.get(value, kind) !== undefined).length
  return [(value) => has(value) === 1, { message: `expected exactly one of ${kinds.join(', ')} in a step` }]
}

const kindsByAssertion = { failed: ['hold', 'action'], acked: ['hold'], reached: ['wait-for'] }

function hasFittingAssertions(step: { readonly expect?: object }): boolean {
  const stated = Object.entries(kindsByAssertion).filter(([name]) => name in (step.expect ?? {}))
  return stated.every(([, kinds]) => kinds.some((kind) => kind in step))
}

function canVerify(step: { readonly 'wait-for'?: { readonly event?: string } }): boolean {
  const wait = step['wait-for']
  return 'exec' in step || 'http' in step || (wait !== undefined && wait.event === undefined)
}

function stepList<Item extends z.ZodType>(item: Item): z.ZodArray<Item> {
  return z.array(item).min(1).max(maxSteps, `expected at most ${maxSteps} steps`)
}

function stepOf<Keys extends z.ZodRawShape>(keys: Keys, kinds: readonly string[]) {
  return z
    .strictObject(keys)
    .refine(...exactlyOne(kinds))
    .refine(
      hasFittingAssertions,
      'expected "expect" with failed in a hold or an action, with acked in a hold, or with reached in a wait-for',
    )
    .refine(
      (value) => !('until' in value) || 'hold' in value || value.until === 'measured',
      'expected "until" only in a hold step',
    )
    .refine(
      (value) => !('verifies' in value) || canVerify(value),
      'expected "verifies" only in an exec, an http, or a wait-for with a probe',
    )
    .refine(
      (value) => !('until' in value && 'expect' in value),
      'expected "expect" only in a hold of fixed length, without "until"',
    )
}

/** `parallel` steps cannot be nested. */
function parallelKey<Single extends z.ZodType>(single: Single) {
  return z
    .array(z.union([single, stepList(single)]))
    .min(2)
    .max(maxSteps, `expected at most ${maxSteps} branches`)
    .optional()
    .meta({
      description:
        'Run branches concurrently. Each branch is a step or a list of steps. If one fails, the others finish and then the drill ends.',
    })
}

/** `skipped` is the reason why an optional step does not run. */
const loadedKeys = { 'wait-for': awaited.optional(), skipped: z.string().optional() }
/** A hold or a downtime until `measured` lasts while a rule is pending under the fault, whether or not service recovers. */
const until = z.enum(['recovered', 'measured']).optional()
const singleStep = stepOf({ ...singleKeys, ...loadedKeys, until }, singleKinds)
/** Any step other than `parallel`. */
export type SingleStep = z.infer<typeof singleStep>
const step = stepOf({ ...singleStep.shape, parallel: parallelKey(singleStep) }, stepKinds)
export type Step = z.infer<typeof step>

const waitKey = awaited
  .partial({ within: true })
  .refine(...exactlyOne(['event', 'http', 'prometheus']))
  .meta({ id: 'wait-for' })
  .optional()
  .describe(
    'Wait for an event or a probe, with a timeout. A probe that directly follows a fault is an alert: it must be quiet before the fault, and the drill fails unless it fires.',
  )

const fileKeys = {
  'wait-for': waitKey,
  optional: z.boolean().optional().meta({ description: 'Skip and report the step if the stack does not support it.' }),
  only: nonEmptyText.optional().meta({ description: 'Include the step only on this stack, such as `reference`.' }),
  except: nonEmptyText.optional().meta({ description: 'Include the step on every stack except this one.' }),
}

function methodSchema(faultSchema: z.ZodType<FaultSpec>) {
  const fault = faultSchema
    .meta({ id: 'fault' })
    .optional()
    .meta({ description: 'Inject a fault and verify that it has taken effect.' })
  const singleFileStep = stepOf({ ...singleKeys, fault, ...fileKeys }, singleKinds).meta({ id: 'step' })
  const fileStep = stepOf({ ...singleFileStep.shape, parallel: parallelKey(singleFileStep) }, stepKinds)
  return stepList(fileStep).meta({ id: 'method' })
}
export type FileStep = z.infer<ReturnType<typeof methodSchema>>[number]

const maxCases = 1000
export const maxCaseNameLength = 60
const caseName = z
  .string()
  .regex(/^[a-z0-9][a-z0-9-]{0,59}$/, 'expected a name of up to 60 lower-case letters, digits and dashes')

/** The value of `cases` that stands for those of src/features/app-failover/cases/table.ts. */
export const builtInCases = 'built-in'

const caseLabels = {
  kind: caseName.optional().describe('A name that several cases share, such as `reset`. `--case` selects all of them.'),
  services: z.array(nonEmptyText).optional().describe('The services that the case tests, for `--service`.'),
}

/** The keys of a runbook file that have steps. The caller supplies the schema of a fault, because stacks add kinds. */
export function stepsShape(faultSchema: z.ZodType<FaultSpec>) {
  const method = methodSchema(faultSchema)
  const fileCase = z.strictObject({
    name: caseName.meta({ description: 'The name in the results, and for `--case`.' }),
    ...caseLabels,
    method: method.meta({ description: "The case's steps, in order." }),
  })
  return {
    method: method.optional().meta({ description: 'The steps to run, in order. Required unless there are `cases`.' }),
    cases: z.array(fileCase).min(1).max(maxCases, `expected at most ${maxCases} cases`).optional().meta({
      description:
        'Named lists of steps that run one after another in one world. Each starts from a healthy state, is followed by the `rollback`, and has its own verdict. Instead of a list, `built-in` stands for the [cases of an app](cases.md).',
    }),
  }
}

/** The drill's targets. A metric without an objective is still measured and reported. */
export const objectives = z.strictObject({
  rto: someTime.optional().meta({
    description: 'Recovery time objective: maximum time from a fault until service is restored in every client area.',
  }),
  'rto-first-write': someTime
    .optional()
    .meta({ description: 'Maximum time from a fault until a write is acknowledged again.' }),
  'app-recovery': someTime.optional().meta({
    description:
      'Maximum time for which the app stays down once the database is back from a `database-failover` (default: 10s). If you state this limit, it also applies once the target of a `wait-out` fault is back.',
  }),
  'service-recovery': someTime.optional().meta({
    description:
      'Maximum time from the last heal until every service has stopped logging new kinds of line, and uses its dependencies again. After an emulated failover or a crash, the default is the limit of `app-recovery`. Otherwise it is that of `region-return`, except in a single region with an `rto`, where it is the longer of `rto` and `app-recovery`.',
  }),
  'region-return': someTime.optional().meta({
    description:
      'Maximum time from a heal until the clients that were cut off with their region are served again. Default: 60s, or `rto` if that is longer.',
  }),
  rpo: duration.optional().meta({
    description:
      'Recovery point objective: maximum age of the oldest lost write at the time of the fault. `0` means that no store may lose an acknowledged write.',
  }),
  'lost-writes': lowerBound.optional().meta({
    description: 'Minimum number of lost acknowledged writes, such as `">= 1"`, for drills that demonstrate data loss.',
  }),
  sessions: z.literal('kept').optional().meta({
    description:
      'With `kept`, the drill fails if users must log in again after any fault. By default, that fails only the failover or crash of a required dependency, and is otherwise a warning.',
  }),
  'longest-gap': someTime.optional().meta({ description: 'Maximum time without an acknowledged write.' }),
  'failback-failed': z.int().nonnegative().optional().describe('Maximum number of failed operations during failback.'),
  anomalies: z
    .partialRecord(z.enum(['lost-updates', ...anomalyKinds, ...messageAnomalyKinds]), anomalyLimit)
    .optional()
    .meta({
      description:
        'Limits by kind of anomaly: a maximum such as `lost-updates: 0`, or a minimum such as `siblings: ">= 1"`.',
    }),
  linearizable: z.boolean().optional().meta({
    description: 'Whether the history of the `register` workload must be linearizable, or must not be.',
  }),
  convergence: someTime
    .optional()
    .meta({ description: 'Maximum time from a heal until reads reflect all earlier writes.' }),
  'delivery-delay': someTime
    .optional()
    .meta({ description: 'Maximum time from publishing a message to its delivery.' }),
  'drain-time': someTime.optional().meta({ description: 'Maximum time from a heal until its backlog is delivered.' }),
})
export type Objectives = z.infer<typeof objectives>

/** The limit of `app-recovery`, which applies to every database failover, even if the runbook omits it. */
export const appRecoveryLimitMs = (stated: Objectives): number => stated['app-recovery'] ?? 10_000

/**
 * The limit of `region-return`, which applies to every region that returns. Its default leaves time for the region's
 * processes to start.
 */
export const regionReturnLimitMs = (stated: Objectives): number =>
  stated['region-return'] ?? Math.max(60_000, stated.rto ?? 0)

export const parameterName = /^[a-z][a-z0-9-]*$/

/** The blocks in which a runbook or a topology states limits. */
export interface StatedLimits {
  readonly objectives?: Objectives | undefined
  readonly 'steady-state-hypothesis'?: StatedDefaults['steady-state-hypothesis']
}

/** Values for the settings that a runbook omits. Durations are in ms. */
export interface RunbookDefaults {
  /** The stack's default objectives, which apply to runbooks with `from-topology`. */
  readonly objectives: Objectives
  /** The limits in the topology file, which apply to every runbook. */
  readonly stated?: StatedLimits
  readonly 'steady-state-hypothesis': z.infer<typeof hypothesis>
  readonly within: Readonly<Record<AwaitedEvent, number>>
  readonly timeout: number
}

/** The keys with which a topology file overrides its stack's defaults. */
export const runbookDefaultsShape = {
  objectives: objectives.optional().describe('The targets that every drill must meet to pass.'),
  'steady-state-hypothesis': hypothesis.partial().optional().describe('The definition of normal service.'),
  within: z.partialRecord(z.enum(awaitedEvents), someTime).optional().describe('`wait-for` timeouts by event.'),
  timeout: durationWithin(clientTimeoutMs).optional().describe("The clients' time limit for an operation."),
}
export type StatedDefaults = z.infer<z.ZodObject<typeof runbookDefaultsShape>>

const regionCount = z
  .number()
  .int()
  .min(1)
  .optional()
  .meta({ description: 'The number of regions that the topology must have.' })

const stackOverrides = z.strictObject({
  topology: z.record(z.string(), z.unknown()).optional().meta({ description: 'Settings to add to `topology`.' }),
  objectives: objectives
    .meta({ id: 'objectives' })
    .optional()
    .meta({ description: 'Objectives for this stack. They replace its defaults.' }),
  within: runbookDefaultsShape.within.meta({ description: 'Default `wait-for` timeouts by event.' }),
  'region-count': regionCount,
})

/** A runbook as it is written. */
export const runbookFile = z.strictObject({
  title: lineOfText.meta({ description: 'A one-line description of the scenario.' }),
  description: nonEmptyText.optional().meta({ description: 'The purpose of the drill.' }),
  tags: z.array(lineOfText).max(20).default([]).meta({ description: 'Labels, such as `network` or `quarterly`.' }),
  parameters: z
    .record(z.string().regex(parameterName, 'expected a name of lower-case letters, digits and dashes'), parameter)
    .default({})
    .meta({
      description: 'Named values that replace `${name}` in the runbook. Override them with `--set name=value`.',
    }),
  topology: z.record(z.string(), z.unknown()).optional().meta({
    description:
      'The regions, replication and traffic steering of the default stack, or of the one that `stack` names.',
  }),
  stacks: z
    .record(z.string(), stackOverrides)
    .default({})
    .meta({ description: 'Settings that apply to only one stack, such as `reference`.' }),
  objectives: objectives
    .extend({
      'from-topology': z
        .literal(true, "expected true (the topology's own objectives always apply)")
        .optional()
        .meta({ description: "Add the default objectives of the topology's stack, such as `rto: 120s`." }),
    })
    .default({})
    .meta({ description: 'The targets that the drill must meet to pass.' }),
  load: load.meta({ description: 'The client traffic that runs throughout the drill.' }),
  'steady-state-hypothesis': runbookDefaultsShape['steady-state-hypothesis'].meta({
    description:
      'The definition of normal service. It must be met before the first step, and service counts as restored when it is met again. The topology supplies the defaults.',
  }),
  'abort-when': abortConditions.optional().meta({
    description:
      'Limits that are checked continuously. If one is exceeded, the drill stops, rolls back, heals all faults and fails.',
  }),
  'at-rest': z.boolean().optional().meta({
    description:
      'Whether a failover to a generated region, or a restore, is first rehearsed without load, to compare all data. The runbook then has the cases `at-rest` and `under-load`. Default: true for a restore.',
  }),
  ...stepsShape(anyFault),
  backup: z
    .array(stepOf(backupKeys, ['exec', 'http']))
    .max(maxSteps, `expected at most ${maxSteps} steps`)
    .optional()
    .describe(
      "The steps that take one backup in region a, with `second-region.pattern: backup`. An empty list waits for the stack's own backup service instead. By default, those of the project's `recovery-plan.yaml`, or else a dump of each database.",
    ),
  failover: stepList(stepOf({ ...failoverKeys, 'wait-for': waitKey }, failoverKinds))
    .optional()
    .describe(
      "The recovery plan: the steps that `action: failover` runs in a generated second region. By default, those of the project's `recovery-plan.yaml`, or else those that `firedrill plan` would write.",
    ),
  rollback: z
    .array(stepOf({ ...rollbackKeys, ...fileKeys }, rollbackKinds))
    .default([])
    .meta({ description: 'Cleanup steps that always run at the end, even after an abort, a failed step or Ctrl-C.' }),
  advice: advice.optional().describe('Guidance for people, shown by `--dry-run`. It has no effect on the drill.'),
})
export type RunbookFile = Omit<z.infer<typeof runbookFile>, 'topology'>

const loadedCase = z.object({
  name: caseName,
  ...caseLabels,
  /** The defects that give only a warning in this case. If it is set, the journal names the defect of each failure. */
  accepts: z.array(z.string()).optional(),
  /** Set for a case that has no load, and compares the data instead. It shares its steps with the next case. */
  isAtRest: z.literal(true).optional(),
})

/** A runbook after loading, with all defaults filled in. */
export const runbook = runbookFile.omit({ stacks: true, advice: true }).extend({
  objectives: objectives.default({}),
  /** With cases, a hash of the stack, the topology and the plan, which must be the same for `--resume`. */
  inputs: z.string().optional(),
  /** The reasons why rules do not apply, by the ID or the kind of the rule. */
  omittedRules: z.record(z.string(), z.string()).optional(),
  objectiveSources: z.array(objectiveSource).optional(),
  traits: drillTraits.optional(),
  /** By the name of a feature, the part of the plan that only that feature reads. */
  features: z.record(z.string(), z.unknown()).optional(),
  /**
   * `adjustable` names the load settings that a drill may adapt to the app's speed, and `calibration` is the result.
   */
  adjustable: z.enum(['rate', 'rate-and-latency']).optional(),
  calibration: calibration.optional(),
  'steady-state-hypothesis': hypothesis,
  /** If the runbook has cases, this contains the steps of all cases. */
  method: stepList(step),
  /** The runbook's cases, each of which is a range of the steps in `method`. */
  cases: z
    .array(
      loadedCase.extend({
        firstStep: z.int(),
        stepCount: z.int(),
        isSelected: z.boolean(),
        /** Whether the user has selected the case by its name. */
        isNamed: z.boolean().optional(),
        provider: providerChoice.optional(),
        /** The reason why the stack cannot run this case. */
        skipped: z.string().optional(),
      }),
    )
    .optional(),
  /** Set if this is one case of a runbook. */
  case: loadedCase.optional(),
  /** Set only if the team has a backup of its own. */
  backup: z.array(singleStep).optional(),
  failover: z.array(singleStep).optional(),
  rollback: z.array(stepOf({ ...rollbackKeys, ...loadedKeys }, rollbackKinds)).default([]),
})
export type Runbook<T extends Topology = Topology> = Omit<z.infer<typeof runbook>, 'topology'> & { topology: T }

/** The effective parameter values, including `--set` overrides. */
export function parameterValues(runbook: Runbook): Record<string, ParameterValue> {
  const entries = Object.entries(runbook.parameters)
  return Object.fromEntries(entries.map(([name, value]) => [name, typeof value === 'object' ? value.default : value]))
}
