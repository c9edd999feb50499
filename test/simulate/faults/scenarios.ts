// Hand-written fault sequences with random timing. Each would lose a write if one safety rule were missing.
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { SeededRandom } from '#util/random.ts'
import { generateFault } from './generate-fault.ts'
import type { Fault, FaultKind, FaultStart, TargetRole } from './kinds.ts'

interface ScenarioContext {
  readonly random: SeededRandom
  readonly regionCount: number
  readonly atMs: number
}

type Scenario = (context: ScenarioContext) => Fault[]

function fault(
  { random, regionCount, atMs }: ScenarioContext,
  kind: FaultKind,
  aim: TargetRole,
  begin: Partial<FaultStart>,
  forMs: number,
): Fault {
  const generated = generateFault(random, [kind], regionCount, atMs)
  const from = { atMs, phase: null, delayMs: 0, ...begin }
  return { ...generated, aim, begin: { ...from, atMs: Math.max(0, from.atMs) }, forMs, group: [generated.site] }
}

/** Isolates the primary with some of its clients, whose writes become unconfirmed, divergent WAL. */
function cutOff(context: ScenarioContext, lastsMs: number): Fault {
  const kind = context.random.pick(['partition groups', 'partition groups', 'partition clients-stay'] as const)
  return fault(context, kind, 'primary', {}, lastsMs)
}

/** Makes one standby fall behind: its links are slow, and it misses the primary's last writes. */
function lagging(context: ScenarioContext, lastsMs: number): Fault[] {
  const { random, atMs } = context
  const beforeMs = Math.min(atMs, random.between(500, 2000))
  const slow = fault(context, 'link-degrade', 'standby', { atMs: atMs - beforeMs }, beforeMs + lastsMs)
  const impairment = { ...slow.trouble, loss: 0, delayMs: random.pick([250, 400]), jitterMs: 0 }
  const missedMs = random.between(100, beforeMs)
  const cut = fault(context, 'partition pair', 'primary', { atMs: atMs - missedMs }, missedMs + lastsMs)
  const { site, other } = slow
  return [
    { ...slow, trouble: impairment, variant: true },
    { ...cut, site, other, linkClass: 'replication' },
  ]
}

/** An isolated primary returns with divergent WAL just as its successor fails. */
const tailComesBack: Scenario = (context) => {
  const { random, atMs } = context
  const lastsMs = random.between(700, 2500)
  const lossMs = atMs + lastsMs - random.between(-100, 500)
  return [
    cutOff(context, lastsMs),
    fault(context, 'power-loss', 'primary', { atMs: lossMs }, random.between(3000, 10_000)),
  ]
}

/** Commits that wait for a quorum on an isolated primary are cancelled, and their clients retry. */
const waitsEnded: Scenario = (context) => {
  const { random, atMs } = context
  const lastsMs = random.between(1500, 6000)
  const ends = Array.from({ length: random.between(1, 5) }, () => {
    const kind = random.pick(['cancel-waits', 'terminate-waits'] as const)
    return fault(context, kind, 'struck', { atMs: atMs + random.between(100, lastsMs) }, 0)
  })
  return [cutOff(context, lastsMs), ...ends]
}

/** The primary fails. Its successor fails before a lagging standby has any of its WAL. Then the old primary returns. */
const laggardDecides: Scenario = (context) => {
  const { random } = context
  const kind = random.pick(['power-loss', 'power-loss', 'region-freeze', 'partition region'] as const)
  const begin = { phase: 'promoting', delayMs: random.between(0, 900) } as const
  return [
    ...lagging(context, random.between(3000, 9000)),
    fault(context, kind, 'primary', {}, random.between(2000, 5000)),
    fault(context, 'power-loss', 'successor', begin, random.between(6000, 12_000)),
  ]
}

/** One standby lags. The old primary returns with divergent WAL, and its successor fails during the rewind. */
const rewindInterrupted: Scenario = (context) => {
  const { random } = context
  const begin = { phase: 'promoting', delayMs: random.between(250, 1300) } as const
  return [
    ...lagging(context, random.between(3000, 9000)),
    cutOff(context, random.between(700, 1500)),
    fault(context, 'power-loss', 'successor', begin, random.between(5000, 12_000)),
  ]
}

/** The old leader is unaware of the failover but can reach the nodes, one of which restarts after its promise. */
const promiserRestarts: Scenario = (context) => {
  const { random } = context
  const cut = fault(context, 'partition class', 'primary', {}, random.between(3000, 10_000))
  const phase = random.pick(['fencing', 'promoting', 'promoting'] as const)
  // Restart before the node has WAL of the new epoch. After that it could not attach to the old primary.
  const restart = (): Fault =>
    fault(
      context,
      'container-kill postgres',
      'standby',
      { phase, delayMs: random.between(0, 250) },
      random.between(30, 300),
    )
  return [{ ...cut, linkClass: 'control' }, restart(), ...(random.withProbability(0.5) ? [restart()] : [])]
}

/** Two candidates stall in turn, with unread promise replies. The first then resumes, unaware of the second. */
const candidatesStall: Scenario = (context) => {
  const { random, atMs } = context
  const kind = random.pick(['order failover', 'process-crash postgres', 'power-loss'] as const)
  const againMs = atMs + random.between(400, 2000)
  const stalledMs = againMs + random.between(150, 500)
  const endsMs = stalledMs + random.between(0, 1500)
  const stall = random.pick([
    'container-pause controller',
    'container-pause controller',
    'container-kill controller',
  ] as const)
  return [
    fault(context, kind, kind === 'order failover' ? 'site' : 'primary', {}, random.between(200, 5000)),
    fault(
      context,
      'container-pause controller',
      'mover',
      { phase: 'fencing', delayMs: random.between(0, 90) },
      endsMs - atMs,
    ),
    fault(context, 'order failover', 'site', { atMs: againMs }, 0),
    fault(context, stall, 'mover', { atMs: stalledMs }, random.between(500, 4000)),
  ]
}

/** commit: async with a broken fence device: the lease expires, but the isolated gate may consider its permit valid. */
const permitOutlives: Scenario = (context) => {
  const { random, atMs } = context
  const hold = random.withProbability(0.5)
    ? fault(
        context,
        'container-pause gate',
        'struck',
        { atMs: atMs + random.between(50, 1500) },
        random.between(2500, 6000),
      )
    : fault(context, 'clock-skew', 'struck', { atMs: atMs + random.between(50, 2500) }, 0)
  return [
    cutOff(context, random.between(8000, 12_000)),
    fault(context, 'fence-break', 'site', { atMs: atMs - 200 }, 10_000),
    hold,
  ]
}

/** One standby lags. The other, which confirms all commits, restarts with an empty disk. Then the primary fails. */
const confirmerLosesDisk: Scenario = (context) => {
  const { random, atMs } = context
  const [slow, cut] = lagging(context, random.between(3000, 9000)) as [Fault, Fault]
  const laggard = (slow.other - slow.site + context.regionCount) % context.regionCount
  const lost = fault(context, 'disk-loss postgres', 'standby', { atMs }, random.between(50, 1500))
  const lossMs = atMs + random.between(200, 3000)
  const kind = random.pick([
    'power-loss',
    'process-crash postgres',
    'partition region',
    'container-kill postgres',
  ] as const)
  return [
    slow,
    cut,
    { ...lost, site: 0, other: laggard === 1 ? 2 : 1, variant: false },
    fault(context, kind, 'primary', { atMs: lossMs }, random.between(1000, 10_000)),
  ]
}

/** A standby promises the new epoch, loses its disk and thus its promise, and is still reachable by the old primary. */
const promiserLosesDisk: Scenario = (context) => {
  const { random } = context
  const cut = fault(context, 'partition class', 'primary', {}, random.between(3000, 10_000))
  const phase = random.pick(['fencing', 'promoting', 'holding'] as const)
  const lost = fault(
    context,
    'disk-loss postgres',
    'standby',
    { phase, delayMs: random.between(0, 400) },
    random.between(30, 600),
  )
  return [
    { ...cut, linkClass: 'control' },
    { ...lost, variant: false },
  ]
}

/**
 * Both the old and the new leader can reach one standby, which promises the new epoch and then loses its disk. The new
 * leader stalls, giving the old primary time to rebuild that standby and use it as its quorum.
 */
const promiserIsTakenBack: Scenario = (context) => {
  const { random } = context
  const lastsMs = random.between(6000, 12_000)
  const alone = fault(context, 'partition class', 'primary', {}, lastsMs)
  const cut = fault(context, 'partition pair', 'primary', {}, lastsMs)
  const promising = (delayMs: number) => ({ phase: 'promoting', delayMs }) as const
  const lost = fault(
    context,
    'disk-loss postgres',
    'standby',
    promising(random.between(0, 100)),
    random.between(30, 300),
  )
  const stall = fault(
    context,
    'container-pause controller',
    'mover',
    promising(random.between(0, 50)),
    random.between(3000, 8000),
  )
  const reached = random.pick([1, 2] as const)
  return [
    { ...alone, linkClass: 'control' },
    { ...cut, linkClass: null, site: 0, other: 3 - reached },
    { ...lost, site: 0, other: reached, variant: false },
    stall,
  ]
}

/**
 * Both standbys lose their disks while the primary is down. An operator accepts the loss, and then the primary's node
 * starts again.
 */
const acceptedBeforeItsReturn: Scenario = (context) => {
  const { random, atMs } = context
  const lost = (other: number): Fault => ({
    ...fault(
      context,
      'disk-loss postgres',
      'standby',
      { atMs: atMs + random.between(50, 300) },
      random.between(50, 500),
    ),
    site: 0,
    other,
    variant: true,
  })
  const accepts = fault(context, 'order failover', 'site', { atMs: atMs + random.between(1000, 3000) }, 0)
  return [
    fault(
      context,
      random.pick(['container-kill postgres', 'power-loss'] as const),
      'primary',
      {},
      random.between(4000, 9000),
    ),
    lost(1),
    lost(2),
    { ...accepts, amountMs: 3000, variant: false },
  ]
}

const commonScenarios: readonly Scenario[] = [
  tailComesBack,
  waitsEnded,
  laggardDecides,
  rewindInterrupted,
  rewindInterrupted,
  promiserRestarts,
  candidatesStall,
  confirmerLosesDisk,
  promiserLosesDisk,
  promiserIsTakenBack,
  acceptedBeforeItsReturn,
]

const scenarios = { quorum: commonScenarios, async: [...commonScenarios, permitOutlives, permitOutlives] } as const

export function generateScenario(random: SeededRandom, regionCount: number, commit: CommitMode, atMs: number): Fault[] {
  return random.pick(scenarios[commit])({ random, regionCount, atMs })
}
