// Shifts the wall clock of services through a preloaded library (contributing/fault-injection.md#clock-skew).
import { z } from 'zod'
import { pollFor } from '#util/wait.ts'
import { clockReply, type LedgerEntry } from '#schema/world/wan.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { listServices } from '#world/registry.ts'
import { includesTarget, type Service, type Target, targetName } from '#schema/topology/service.ts'
import { skewText } from '#schema/values.ts'
import type { Topology } from '#schema/topology/topology.ts'
import { claimOn } from '#schema/faults/claims.ts'
import { clockFolder, clockReceiptsFile, clockSettingFile } from '#schema/faults/clock-skew.ts'
import { servicesInTarget } from '#schema/faults/fault-target.ts'
import { checkContainersRunning, containersInState } from '../proof/containers.ts'
import { type Fault, FaultUnproven, NothingToBreak } from '../fault.ts'
import { ContainerProcesses, type ProcessIdentity } from '../proof/processes.ts'
import { servicesOf } from '../proof/targets.ts'

const skewDetail = z.object({
  by: z.number(),
  /** The processes from before the fault, by container name. A later one, such as a health check, proves nothing. */
  pids: z.record(z.string(), z.array(z.number())),
  containerIds: z.array(z.string()),
})

/** The deadline for the proof is long, because an idle server may read the clock only when a timer fires. */
const verifyTimeoutMs = 12_000
const refreshMs = 100
const sensitivePauseMs = 1500
const clockCall = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs: 2000 } as const

/** Matches shells, supervisors and their helpers, whose clocks reveal nothing about the server's. */
const wrapperName =
  /^((ba|da|a)?sh|.*\.sh|.*entrypo.*|.*init|tini.*|s6-.*|runsv.*|supervisord|su|sudo|runuser|crond?|sleep|tail|tee|cat)$/

/** Prints one line for each PID in the arguments. */
const printReceipts = `for pid; do dd if=${clockReceiptsFile} bs=64 skip=$pid count=1 status=none | tr -d '\\0\\n'; echo; done`

const seconds = (ms: number): string => `${ms < 0 ? '-' : '+'}${(Math.abs(ms) / 1000).toFixed(1)} s`

/** The text of the clock setting. Its tag keeps the receipts of an earlier fault from proving this one. */
const settingOf = (entry: LedgerEntry): string => `${skewDetail.parse(entry.detail).by} ${entry.injectedNs}`

/** The container that has both the library's files and a shell. */
const fileOwnerOf = ({ site, service, pod }: Service): Target => ({ site, service: pod ?? service })

/** Writes sequentially, because Docker starts a process for each file. Sensitive programs come last, before a pause. */
async function writeSetting(world: ContainerWorld, target: string, setting: string): Promise<void> {
  const { sensitive = [], others = [] } = Object.groupBy(servicesOf(world.topology, target), ({ clock }) =>
    clock?.isSensitive ? 'sensitive' : 'others',
  )
  for (const service of [...others, ...sensitive])
    await world.writeFile(fileOwnerOf(service), clockSettingFile, setting)
  await world.sleep(sensitive.length > 0 ? sensitivePauseMs : refreshMs)
}

/** Returns the names of the programs that have read the shifted clock, and of those that have not loaded the library. */
async function readReceipts(world: ContainerWorld, service: Service, entry: LedgerEntry) {
  const earlier = skewDetail.parse(entry.detail).pids[targetName(service)] ?? []
  const all = await new ContainerProcesses(world, service).list()
  const servers = all.filter(({ pid, name }) => earlier.includes(pid) && !wrapperName.test(name))
  const argv = ['sh', '-c', printReceipts, 'sh', ...servers.map(({ pid }) => String(pid))]
  const receipts = (await world.exec(fileOwnerOf(service), argv)).stdout.split('\n')
  const namesOf = (processes: readonly ProcessIdentity[]) => new Set(processes.map(({ name }) => name))
  const loaded = namesOf(servers.filter(({ name }, index) => receipts[index]?.endsWith(name)))
  const skewed = namesOf(servers.filter(({ name }, index) => receipts[index] === settingOf(entry) + name))
  return { skewed: [...skewed], unaffected: [...namesOf(servers).difference(loaded)] }
}

/**
 * Refuses a worker in a chroot, which inherits the library but cannot read the setting. Its master's receipt would hide
 * that.
 */
async function rejectChroot(world: ContainerWorld, service: Service, entry: LedgerEntry): Promise<void> {
  const pids = (skewDetail.parse(entry.detail).pids[targetName(service)] ?? []).map(String)
  const script = `for pid; do grep -q ${clockFolder} /proc/$pid/mountinfo; [ $? != 1 ] || cat /proc/$pid/comm; done`
  const [program] = (await world.execWithTools(service, ['bash', '-c', script, 'bash', ...pids])).stdout.split('\n')
  if (!program) return
  const finding = `${world.redact(program)} runs in a chroot. Disable the chroot for this drill`
  throw new FaultUnproven(`the clock skew had no effect on ${targetName(service)}: ${finding}`)
}

async function proveSkew(world: ContainerWorld, service: Service, entry: LedgerEntry): Promise<string> {
  const name = targetName(service)
  if (service.pod !== undefined) await rejectChroot(world, service, entry)
  let finding = ''
  const isSkewed = async (): Promise<boolean> => {
    // firedrill's own servers rarely read the wall clock.
    if (service.hasControlApi) await world.gateway.control(name, clockCall)
    const { skewed, unaffected } = await readReceipts(world, service, entry)
    // In a user's image, any of the programs may be the server.
    if (service.pod !== undefined && unaffected.length > 0) {
      finding = `${unaffected.join(', ')} did not load the clock library. Use a dynamically linked build (for Go, with cgo), and keep LD_PRELOAD in its environment`
      return false
    }
    finding = skewed.join(', ') || 'no server process read the shifted clock. Target a service that is under load'
    return skewed.length > 0
  }
  if ((await pollFor(isSkewed, verifyTimeoutMs, 500)) !== null) return `${name} (${world.redact(finding)})`
  throw new FaultUnproven(`the clock skew had no effect on ${name}: ${world.redact(finding)}`)
}

/** The first service in the target that does not preload the library. Ignores unknown names. */
function findFixedClock(topology: Topology, target: string): Service | undefined {
  const names = servicesInTarget(target).map(({ service }) => service)
  return listServices(topology).find(({ service, clock }) => names.includes(service) && clock === undefined)
}

function describeFixedClock({ service, pod }: Service): string {
  const fix = pod === undefined ? 'Choose another service' : `Add "clocks: [${service}]" to the topology`
  return `${service}, whose clock cannot be changed. ${fix}`
}

const options = {
  by: skewText.meta({ description: 'Clock offset, such as `+90s` (ahead) or `-5m` (behind).' }),
}

export const clockSkew: Fault<Topology, typeof options> = {
  kind: 'clock-skew',
  options,
  examples: [
    { target: 'controller.b', by: '+90s' },
    { target: 'app.*', by: '-5m' },
    { target: 'postgres.b', by: '+5m' },
  ],
  sparesProcesses: true,
  summary: 'shift the wall clock of services; monotonic clocks are unaffected',
  describe: (_, spec) =>
    `${spec.target}: the wall clock is off by ${seconds(spec.by)}; the monotonic clock is unchanged`,
  claims: (topology, target) => servicesOf(topology, target).map(claimOn('clock')),

  validate(topology, { target }) {
    const fixed = findFixedClock(topology, target)
    if (fixed === undefined) return []
    return [
      { key: 'target', expected: 'expected a service with an adjustable clock', found: describeFixedClock(fixed) },
    ]
  },

  async impossible({ topology }, { target }) {
    const fixed = findFixedClock(topology, target)
    return fixed === undefined ? null : `it targets ${describeFixedClock(fixed)}`
  },

  async survey(world, { target }) {
    const pids: Record<string, readonly number[]> = {}
    const services = servicesOf(world.topology, target)
    for (const service of services) {
      const name = targetName(service)
      if ((await checkContainersRunning(world, [service])) !== null) throw new NothingToBreak(`${name} is not running`)
      pids[name] = (await new ContainerProcesses(world, service).list()).map(({ pid }) => pid)
    }
    const containers = (await world.containers()).filter((container) => includesTarget(services, container))
    return { pids, containerIds: containers.map(({ id }) => id) }
  },

  inject: (world, entry) => world.wan.time(() => writeSetting(world, entry.target, settingOf(entry))),

  async prove(world, entry) {
    const services = servicesOf(world.topology, entry.target)
    const readers = await Array.fromAsync(services, (service) => proveSkew(world, service, entry))
    return `${readers.join(', ')} read a wall clock that is off by ${seconds(skewDetail.parse(entry.detail).by)}`
  },

  // The setting survives a restart. Reading it would start a process in every target, and so disturb the measurement.
  async probeEnded(world, entry) {
    const containers = await world.containers()
    if (skewDetail.parse(entry.detail).containerIds.every((id) => containers.some((container) => container.id === id)))
      return null
    if (containers.some(({ state }) => state === 'unreachable')) throw new Error('a Docker host does not respond')
    return `a container of ${entry.target} was removed`
  },

  heal: (world, entry) => writeSetting(world, entry.target, '0'),

  async isHealed(world, { target }) {
    const owners = servicesOf(world.topology, target).map(fileOwnerOf)
    const running = await containersInState(world, owners, 'running')
    for (const owner of running) {
      const setting = await world.exec(owner, ['cat', clockSettingFile]).catch(() => null)
      if (setting?.stdout !== '0') return null
    }
    return `${target}: the wall clock is correct${running.length === 0 ? ' as soon as it runs' : ''}`
  },

  takesMs: { inject: 1500, heal: 500 },
}
