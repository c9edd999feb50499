// Emulates the failover of a managed database with one server (contributing/fault-injection.md#emulated-database-failover).
import { randomInt } from 'node:crypto'
import { z } from 'zod'
import { type Fault, FaultUnproven } from '#harness/plugin.ts'
import { failoverModes } from '#schema/database-failover.ts'
import { servicesTarget } from '#schema/faults.ts'
import { type Target, targetName } from '#schema/service.ts'
import { durationWithin, formatMs } from '#schema/values.ts'
import type { LedgerEntry } from '#schema/wan.ts'
import type { ComposeWorld } from '../health.ts'
import { type ComposeTopology, failoverOf, membersOf } from '../topology.ts'
import { administer, databasePod, expectState, otherPods, readAppSockets, runInPods } from './control.ts'
import { type AppSocket, countHeld, countSpare, findPooled, parseSockets } from './sockets.ts'

const options = {
  mode: z.enum(failoverModes).default('reset').describe('The fate of the connections that were open before.'),
  downtime: durationWithin(z.number().min(2000, 'expected at least 2s').max(120_000, 'expected at most 2m'))
    .prefault('5s')
    .describe('The time until new connections work. The step ends then.'),
}
/** The kernel sets `mark` on the connections that it admits. */
const detail = z.object({
  mode: options.mode,
  downtime: z.number(),
  ports: z.array(z.number()),
  used: z.number(),
  mark: z.string(),
})

/** The state of a connection from before the fault, and that of a new one during the downtime. */
const expectedStates = {
  reset: { old: 'closed', whileDown: 'closed' },
  silent: { old: 'silent', whileDown: 'silent' },
  'read-only': { old: 'read-only', whileDown: 'closed' },
  'new-address': { old: 'silent', whileDown: 'silent' },
} as const
const proofMs = 5000

/** Evidence for the drill's record. A heal does not depend on it. */
const downtimes = new WeakMap<LedgerEntry, { downUntilNs: bigint; backNs: bigint; oldSockets: readonly AppSocket[] }>()
/** By the fault's mark. */
const spareCounts = new Map<string, number>()

/** `inject` begins the downtime. `prove` waits for its end and reopens the database, so that it can test both stages. */
export const databaseFailover: Fault<ComposeTopology, typeof options> = {
  kind: 'database-failover',
  summary: 'emulate the failover of a managed database: after a downtime, only new connections work',
  target: servicesTarget(null, '"primary"').default('primary').describe('The managed database.'),
  options,
  examples: [{ target: 'primary', mode: 'silent' }],
  missingSetting: ({ database }) => (database === undefined ? 'a database, such as database: redis://cache' : null),
  claims: () => ['broken:database'],
  affectedRegions: (topology) => membersOf(topology).map(({ site }) => site),
  sparesProcesses: true,
  validate(topology, { target, mode, downtime, for: durationMs = Infinity }) {
    if (topology.database === undefined) return []
    const member = targetName(membersOf(topology)[0]!)
    if (target !== member) return [{ key: 'target', expected: `expected the database, ${member}`, found: target }]
    const { database, driver, apps = [], bypassed = [] } = topology
    if (database.unobserved.length > 0) {
      const expected = "expected every service in a region, and not in the database's network namespace"
      return [{ key: 'kind', expected, found: `${database.unobserved.join(', ')}, whose connections cannot be tested` }]
    }
    if (driver === database.product && apps.length > 0 && apps.every((app) => bypassed.includes(app)))
      return [{ key: 'kind', expected: 'expected a workload with requests to the app', found: "the database's URL" }]
    // The WAN has no routes for the spare addresses.
    if (mode === 'new-address' && topology.regions.length > 1)
      return [{ key: 'mode', expected: 'expected another mode, or a topology with one region', found: mode }]
    if (durationMs >= downtime + proofMs) return []
    const expected = `expected at least ${formatMs(proofMs)} more than the downtime`
    return [{ key: 'for', expected, found: formatMs(durationMs) }]
  },
  checkPrerequisites,
  async survey(world, spec) {
    const first = await readEstablished(world)
    await expectState(world, 'canary', 'writable')
    await checkPrerequisites(world, spec)
    return { ...findPooled(first, await readEstablished(world)), mark: String(randomInt(1, 2 ** 31)) }
  },
  async inject(world, entry) {
    const { mode, mark, ports } = detail.parse(entry.detail)
    const hasPool = ports.length > (failoverOf(world.topology.database!).isMultiplexed ? 1 : 0)
    return world.wan.time(async () => {
      const closed = await runInPods(world, [databasePod(world)], 'fail', mode, mark)
      if (mode === 'reset' && hasPool) spareCounts.set(mark, countSpare(parseSockets(closed), ports))
      // The sessions of a lost server keep neither locks nor connection slots.
      await administer(world, mode === 'read-only' ? 'demote' : 'disconnect')
    })
  },
  async prove(world, entry) {
    const { mode, downtime } = detail.parse(entry.detail)
    const { old, whileDown } = expectedStates[mode]
    const [oldSockets, ...during] = await Promise.all([
      readEstablished(world),
      expectState(world, 'old', old),
      expectState(world, 'new', whileDown),
    ])
    await world.sleep(Math.max(0, downtime - (await elapsedMs(world, BigInt(entry.injectedNs)))))
    const { firstNs, lastNs } = await reopen(world, entry)
    const proofs = [expectState(world, 'old', old), expectState(world, 'new', 'writable')]
    if (mode === 'new-address') proofs.push(expectState(world, 'old-address', 'silent'))
    const after = await Promise.all(proofs)
    downtimes.set(entry, { downUntilNs: firstNs, backNs: lastNs, oldSockets })
    return `during the downtime, ${during.join(' and ')}; after it, ${after.join(' and ')}`
  },
  async observe(world, entry, stage) {
    const { mode, mark, ports, used } = detail.parse(entry.detail)
    const downtime = downtimes.get(entry)
    if (downtime === undefined || stage === 'ended') return {}
    const { downUntilNs, backNs, oldSockets } = downtime
    if (stage === 'proven') return { mode, databaseDownUntilNs: `${downUntilNs}`, databaseBackNs: `${backNs}` }
    const held = countHeld(mode, oldSockets, await readAppSockets(world), await elapsedMs(world, backNs))
    return { connections: { open: ports.length, used, spare: spareCounts.get(mark), ...held } }
  },
  probeEnded: async (world) => ((await hasRules(world)) ? null : "the rules in the database's pod are gone"),
  async heal(world, entry) {
    await runInPods(world, await changedPods(world, entry), 'heal')
    if (detail.parse(entry.detail).mode === 'read-only') await administer(world, 'restore')
  },
  async isHealed(world, entry) {
    if ((await runInPods(world, await changedPods(world, entry), 'changes')) !== '') return null
    return `no rule is left, and ${await expectState(world, 'new', 'writable')}`
  },
}

async function checkPrerequisites(world: ComposeWorld, { mode }: { readonly mode: string }): Promise<void> {
  if (mode === 'read-only') await administer(world, 'check')
}

/** Ends the downtime. Returns the interval in which new connections began to work. */
async function reopen(world: ComposeWorld, entry: LedgerEntry) {
  const { mode, mark } = detail.parse(entry.detail)
  if (!(await hasRules(world))) throw new FaultUnproven('the fault was healed during its downtime')
  if (mode === 'read-only') await administer(world, 'promote')
  if (mode === 'new-address') await runInPods(world, await otherPods(world), 'move')
  return world.wan.time(() => runInPods(world, [databasePod(world)], 'reopen', mode, mark))
}

async function changedPods(world: ComposeWorld, entry: LedgerEntry): Promise<readonly Target[]> {
  const others = detail.parse(entry.detail).mode === 'new-address' ? await otherPods(world) : []
  return [databasePod(world), ...others]
}

async function hasRules(world: ComposeWorld): Promise<boolean> {
  return (await runInPods(world, [databasePod(world)], 'changes')) !== ''
}

async function readEstablished(world: ComposeWorld): Promise<readonly AppSocket[]> {
  return (await readAppSockets(world)).filter(({ isEstablished }) => isEstablished)
}

async function elapsedMs(world: ComposeWorld, sinceNs: bigint): Promise<number> {
  return Number((await world.wan.clockNs()) - sinceNs) / 1e6
}
