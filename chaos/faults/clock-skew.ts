// Shifts the wall clock of individual processes without changing their monotonic clock. The containers preload
// libfaketime (docker-compose.yml), which reads the offset from a file once a second.
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { pollFor } from '#runtime/wait.ts'
import { clockReply } from '#protocol/wan.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { includesTarget, type Service, targetName } from '#protocol/service.ts'
import { readClockOffset } from '#world/host-clocks.ts'
import { skewText } from '#protocol/values.ts'
import type { Topology } from '#protocol/topology.ts'
import { claimOn } from '#protocol/claims.ts'
import { containersInState } from '../proof/containers.ts'
import { type Fault, FaultUnproven } from '../fault.ts'
import { servicesOf } from '../proof/targets.ts'

const skewFile = '/var/lib/firedrill-clock'
const skewDetail = z.object({ target: z.string(), byMs: z.number() })

/** Allows for the one-second read interval plus scheduling delays on a busy machine. */
const verifyTimeoutMs = 8000
const timeoutMs = 2000
/** libfaketime reads the file once a second. */
const readWithinMs = 1500

/** Formats an offset for libfaketime: signed seconds. */
function formatOffset(byMs: number): string {
  return `${byMs < 0 ? '-' : '+'}${Math.abs(byMs) / 1000}\n`
}

/**
 * Writes the offset files sequentially, because Docker starts a process for each. Sensitive programs come last, and are
 * given time to read their files.
 */
async function write(world: RunningWorld, target: string, byMs: number): Promise<void> {
  const { sensitive = [], others = [] } = Object.groupBy(servicesOf(world.topology, target), ({ clock }) =>
    clock?.isSensitive ? 'sensitive' : 'others',
  )
  for (const service of [...others, ...sensitive]) await world.writeFile(service, skewFile, formatOffset(byMs))
  if (sensitive.length > 0) await sleep(readWithinMs)
}

const clockCall = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs } as const

/** The WAN's clock is the reference, because Docker may run in a VM whose clock differs from the harness's. */
function clockOf(world: RunningWorld): Promise<z.output<typeof clockReply>> {
  return world.gateway.wan(clockCall)
}

/**
 * Returns the offset of a process's wall clock from the WAN's, in ms. Request latency does not affect the result, because
 * both readings include the kernel's monotonic clock. Throws if the two disagree about that clock.
 */
async function skewOf(world: RunningWorld, target: Service): Promise<number> {
  const { offsetNs, errorNs } = await readClockOffset(world, targetName(target))
  const before = await clockOf(world)
  const observed = await world.gateway.control(targetName(target), clockCall)
  const after = await clockOf(world)
  const monotonicNs = BigInt(observed.monotonicNs) - offsetNs
  if (monotonicNs + errorNs < BigInt(before.monotonicNs) || monotonicNs - errorNs > BigInt(after.monotonicNs))
    throw new FaultUnproven(`the monotonic clock of ${targetName(target)} differs from the kernel's`)
  const passedMs = Number(monotonicNs - BigInt(before.monotonicNs)) / 1e6
  return observed.wallMs - (before.wallMs + passedMs)
}

/** Returns the offset in ms, accurate to half the command's duration, or null if the command fails. */
async function skewOfProgram(world: RunningWorld, target: Service, command: readonly string[]): Promise<number | null> {
  const before = await clockOf(world)
  const { exitCode, stdout } = await world.exec(target, command)
  const after = await clockOf(world)
  return exitCode === 0 ? Number(stdout) - (before.wallMs + after.wallMs) / 2 : null
}

/** The HTTP Date header has a resolution of one second, so poll until it changes. */
async function skewOfHttpServer(world: RunningWorld, target: Service, path: string): Promise<number> {
  const name = targetName(target)
  const call = { name, method: 'GET', authority: `${name}:${target.port}`, path, timeoutMs } as const
  const dateMs = async (): Promise<number> => Date.parse(String((await world.gateway.request(call)).headers['date']))
  const firstMs = await dateMs()
  for (;;) {
    await sleep(100)
    const observedMs = await dateMs()
    if (observedMs !== firstMs) return observedMs - (await clockOf(world)).wallMs
  }
}

/** The tolerance allows for slow readings, but is at most half the skew so that a small skew is distinguishable from none. */
function isNear(observedMs: number, wantedMs: number, byMs: number): boolean {
  return Math.abs(observedMs - wantedMs) < Math.min(2000, Math.abs(byMs) / 2)
}

/** Relative to the wall clock of the target's host, which libfaketime shifts. */
async function skewsOf(world: RunningWorld, target: Service): Promise<readonly number[]> {
  const { wallOffsetMs } = await readClockOffset(world, targetName(target))
  return (await skewsFromWan(world, target)).map((ms) => ms - wallOffsetMs)
}

async function skewsFromWan(world: RunningWorld, target: Service): Promise<readonly number[]> {
  const { command, httpPath } = target.clock ?? {}
  if (httpPath !== undefined) return [await skewOfHttpServer(world, target, httpPath)]
  // A program and its agent are separate processes, so both clocks are read.
  const own = target.hasControlApi ? [await skewOf(world, target)] : []
  const programSkew = command === undefined ? null : await skewOfProgram(world, target, command)
  return programSkew === null ? own : [...own, programSkew]
}

async function runningOf(world: RunningWorld, target: string): Promise<readonly Service[]> {
  const services = servicesOf(world.topology, target)
  const running = await containersInState(world, services, 'running')
  return services.filter((service) => includesTarget(running, service))
}

const seconds = (ms: number): string => `${ms < 0 ? '-' : '+'}${(Math.abs(ms) / 1000).toFixed(1)} s`

async function proveSkew(world: RunningWorld, target: Service, byMs: number): Promise<string> {
  const usesDate = target.clock?.command?.[0] === 'date'
  const who = usesDate ? `date in ${targetName(target)}` : `${targetName(target)} itself`
  let text = ''
  const isSkewed = async (): Promise<boolean> => {
    const observed = await skewsOf(world, target)
    text = observed.map(seconds).join(' and ')
    return observed.length > 0 && observed.every((skewMs) => isNear(skewMs, byMs, byMs))
  }
  if ((await pollFor(isSkewed, verifyTimeoutMs, 200)) !== null) return `${who} reports ${text}`
  throw new FaultUnproven(
    `the wall clock of ${targetName(target)} should be off by ${seconds(byMs)}, but the measured offset is ${text || 'unknown'}`,
  )
}

const options = {
  by: skewText.meta({ description: 'Clock offset, such as `+90s` (ahead) or `-5m` (behind).' }),
}

/** Only a stack whose containers preload libfaketime may register this fault. */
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

  detail: (_, spec) => ({ target: spec.target, byMs: spec.by }),

  inject(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    return world.wan.time(() => write(world, target, byMs))
  },

  async prove(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    const observed: string[] = []
    for (const service of servicesOf(world.topology, target)) observed.push(await proveSkew(world, service, byMs))
    return `${observed.join(', ')}; the monotonic clock is unchanged`
  },

  async probeEnded(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    // A stopped container cannot be checked. It reads the offset file when it starts.
    const running = await runningOf(world, target)
    for (const service of running) {
      const observed = await skewsOf(world, service)
      if (!observed.every((one) => isNear(one, byMs, byMs)))
        return `the wall clock of ${targetName(service)} is at ${observed.map(seconds).join(' and ')}`
    }
    return null
  },

  heal(world, entry) {
    return write(world, skewDetail.parse(entry.detail).target, 0)
  },

  async isHealed(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    // A stopped container reads the offset file when it starts.
    const running = await runningOf(world, target)
    for (const service of running) {
      const observed = await skewsOf(world, service).catch(() => [])
      if (observed.length === 0 || !observed.every((one) => isNear(one, 0, byMs))) return null
    }
    return `${target}: the wall clock is correct${running.length === 0 ? ' as soon as it runs' : ''}`
  },

  takesMs: { inject: 1500, heal: 1500 },
}
