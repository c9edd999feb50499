// Replays the changes of a visit, and keeps those that work as requests of the topology's `setup`.
import { draftSetup, type Project } from './draft.ts'
import type { Exchange, Recording } from './exchange.ts'
import type { Replayer, SetupProblem } from './replay.ts'
import { placeholdersIn, type Request } from './request.ts'

/** An installer may store the host as the app's address, and the others say what the request is and who sends it. */
const essentialHeaders = new Set(['Host', 'X-Forwarded-Proto', 'Content-Type', 'Authorization'])

function withEssentialHeaders(request: Request): Request {
  const { headers = {}, ...bare } = request
  const hasCapture = (value: string): boolean => /(?<!\$)\{\w+\}/.test(value)
  const kept = Object.entries(headers).filter(([name, value]) => essentialHeaders.has(name) || hasCapture(value))
  return kept.length === 0 ? bare : { ...request, headers: Object.fromEntries(kept) }
}

/** A request that failed in the replay, or that could not be sent. */
export interface FailedStep {
  readonly exchange: Exchange
  /** Undefined if it needs a value from an earlier request that has failed. */
  readonly problem?: SetupProblem
}

export interface ReplayedSetup {
  /** The project with the steps that have worked. */
  readonly project: Project
  /** In the order of the replay. They include the requests that only supply a token or a login. */
  readonly failed: readonly FailedStep[]
}

interface Pending {
  readonly exchange: Exchange
  /** The forms that are left to try, the shortest first. */
  readonly variants: readonly Request[]
}

function variantsOf(request: Request): readonly Request[] {
  const short = withEssentialHeaders(request)
  return JSON.stringify(short) === JSON.stringify(request) ? [request] : [short, request]
}

const capturesOf = ({ capture = {} }: Request): readonly string[] => Object.keys(capture)

/** Sends the changes in their order, with their logins and the requests for their tokens. None can be taken back. */
export async function replaySetup(
  recording: Recording,
  project: Project,
  replayer: Replayer,
  { changes, write }: Readonly<{ changes: readonly Exchange[]; write: Exchange }>,
): Promise<ReplayedSetup> {
  if (changes.length === 0) return { project, failed: [] }
  const { requests, ids, variables, secrets } = draftSetup(recording, project, changes, write)
  let steps = [...requests].map(([exchange, request]): Pending => ({ exchange, variants: variantsOf(request) }))
  const failed: FailedStep[] = []
  const missing = new Set<string>()

  function leaveOut({ exchange, variants }: Pending, problem?: SetupProblem): void {
    failed.push(problem === undefined ? { exchange } : { exchange, problem })
    for (const name of capturesOf(variants[0]!)) missing.add(name)
  }

  for (;;) {
    const problem = await replayer.setUp(
      steps.map(({ variants }) => variants[0]!),
      variables,
    )
    if (problem === null) break
    const step = steps[problem.index]!
    if (step.variants.length > 1) {
      steps = steps.with(problem.index, { ...step, variants: step.variants.slice(1) })
      continue
    }
    leaveOut(step, problem)
    steps = steps.filter((other) => {
      const lacksValue = other !== step && placeholdersIn(other.variants.at(-1)).some((name) => missing.has(name))
      if (lacksValue) leaveOut(other)
      return other !== step && !lacksValue
    })
  }
  const useful = steps.slice(0, steps.findLastIndex(({ exchange }) => changes.includes(exchange)) + 1)
  const kept = useful.map(({ variants }) => variants[0]!)
  const captured = new Set(kept.flatMap(capturesOf))
  const values = {
    ...project.values,
    ...Object.fromEntries(Object.entries(ids).filter(([name]) => captured.has(name))),
  }
  return { project: { ...project, values, setup: { steps: kept, variables, secrets } }, failed }
}
