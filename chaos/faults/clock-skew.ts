// The wall clock of single processes is ahead or behind; their monotonic clock is not. What shows the wrong time is libfaketime,
// preloaded in these containers (docker-compose.yml), which reads the skew from a file once a second.
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { ports } from '#protocol/sites.ts'
import { clockReply } from '#protocol/wan.ts'
import type { RunningWorld, Target } from '#world/running-world.ts'
import { factsOf, hasControl } from '../proof/containers.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { holdOn } from '../held.ts'
import { nameOf, servicesOf } from '../proof/targets.ts'
import { send } from '#world/view/site-http.ts'
import { between } from '#world/view/wan-calls.ts'

const skewFile = '/var/lib/firedrill-clock'
const skewDetail = z.object({ target: z.string(), byMs: z.number() })

/** The file is read once a second; a busy machine may let a process wait for its turn. */
const seenWithinMs = 8000
const timeoutMs = 2000
/** libfaketime reads the file once a second. */
const readWithinMs = 1500

/** libfaketime's own form: seconds with a sign. */
function skewText(byMs: number): string {
  return `${byMs < 0 ? '-' : '+'}${Math.abs(byMs) / 1000}\n`
}

/**
 * One after another: Docker starts a process for each file. Kafka comes last, and reads its file before anything else is done: a broker
 * must not be short of processors when its clock steps (docs/decisions/013).
 */
async function write(world: RunningWorld, target: string, byMs: number): Promise<void> {
  const { kafka = [], others = [] } = Object.groupBy(servicesOf(world.topology, target), ({ service }) =>
    service === 'kafka' ? 'kafka' : 'others',
  )
  for (const each of [...others, ...kafka]) await world.writeFile(each, skewFile, skewText(byMs))
  if (kafka.length > 0) await sleep(readWithinMs)
}

const clockCall = { method: 'GET', path: '/clock', reply: clockReply, timeoutMs } as const

/** Docker may run in a machine whose clock is another than the harness's: the WAN's is what is right. */
function clockOf(world: RunningWorld): Promise<z.output<typeof clockReply>> {
  return world.gateway.wan(clockCall)
}

/**
 * How far a process's wall clock is from the WAN's, exact however long the calls take: both are held against the one monotonic
 * clock of the kernel. That it is one is checked too.
 */
async function skewOf(world: RunningWorld, target: Target): Promise<number> {
  const before = await clockOf(world)
  const seen = await world.gateway.control(nameOf(target), clockCall)
  const after = await clockOf(world)
  const monotonicNs = BigInt(seen.monotonicNs)
  if (monotonicNs < BigInt(before.monotonicNs) || monotonicNs > BigInt(after.monotonicNs))
    throw new FaultUnproven(`expected the monotonic clock of ${nameOf(target)} to be the kernel's, saw another`)
  const passedMs = Number(monotonicNs - BigInt(before.monotonicNs)) / 1e6
  return seen.wallMs - (before.wallMs + passedMs)
}

const asksPostgres = 'psql -h /var/run/postgresql -U agent -d firedrill -Atc'.split(' ')
/** What tells the time in ms, in containers where the process that counts does not say it itself. */
const questions: Partial<Record<Target['service'], readonly string[]>> = {
  // Neither tells its time: another program in its container does.
  app: ['date', '+%s%3N'],
  kafka: ['date', '+%s%3N'],
  redis: ['redis-cli', 'EVAL', "local now = redis.call('TIME') return now[1] * 1000 + now[2] / 1000", '0'],
  postgres: [...asksPostgres, 'SELECT extract(epoch FROM clock_timestamp()) * 1000'],
}

/** Null if there is no answer; else exact to half of the time that asking takes. */
async function skewOfProgram(world: RunningWorld, target: Target, question: readonly string[]): Promise<number | null> {
  const before = await clockOf(world)
  const { exitCode, stdout } = await world.exec(target, question)
  const after = await clockOf(world)
  return exitCode === 0 ? Number(stdout) - (before.wallMs + after.wallMs) / 2 : null
}

/** Its answers over HTTP are dated in whole seconds: it is asked until the next one begins. */
async function skewOfEtcd(world: RunningWorld, target: Target): Promise<number> {
  const name = nameOf(target)
  const call = { name, method: 'GET', authority: `${name}:${ports.etcd}`, path: '/version', timeoutMs } as const
  const dateMs = async (): Promise<number> =>
    Date.parse(String((await send(world.gateway.tunnels, call)).headers['date']))
  const firstMs = await dateMs()
  for (;;) {
    await sleep(100)
    const seenMs = await dateMs()
    if (seenMs !== firstMs) return seenMs - (await clockOf(world)).wallMs
  }
}

/** Half a second is what asking a program may take; small skews are told from none all the same. */
function isNear(seenMs: number, wantedMs: number, byMs: number): boolean {
  return Math.abs(seenMs - wantedMs) < Math.min(2000, Math.abs(byMs) / 2)
}

async function skewsOf(world: RunningWorld, target: Target): Promise<readonly number[]> {
  if (target.service === 'etcd') return [await skewOfEtcd(world, target)]
  // Postgres is a process of its own beside its agent.
  const own = hasControl(target) ? [await skewOf(world, target)] : []
  const question = questions[target.service]
  const asked = question === undefined ? null : await skewOfProgram(world, target, question)
  return asked === null ? own : [...own, asked]
}

const seconds = (ms: number): string => `${ms < 0 ? '-' : '+'}${(Math.abs(ms) / 1000).toFixed(1)} s`

async function proveSkew(world: RunningWorld, target: Target, byMs: number): Promise<string> {
  const who = questions[target.service]?.[0] === 'date' ? `date in ${nameOf(target)}` : `${nameOf(target)} itself`
  const deadline = performance.now() + seenWithinMs
  for (;;) {
    const seen = await skewsOf(world, target)
    const text = seen.map(seconds).join(' and ')
    if (seen.length > 0 && seen.every((each) => isNear(each, byMs, byMs))) return `${who} says ${text}`
    if (performance.now() > deadline)
      throw new FaultUnproven(
        `expected the wall clock of ${nameOf(target)} at ${seconds(byMs)}, saw ${text || 'no answer'}`,
      )
    await sleep(200)
  }
}

export const clockSkew: FaultHandler<'clock-skew'> = {
  summary: 'the wall clock of any program of a region is ahead or behind; monotonic clocks stay right',
  expected: (_, spec) =>
    `${spec.target}: the wall clock ${seconds(spec.by)} off; nothing else changes, since nothing decides by it`,
  touches: (layout, spec) => servicesOf(layout, spec.target).map(nameOf),
  movesRole: 'never',
  impossible: ({ topology }, { target }) =>
    Promise.resolve(
      topology.app !== null && servicesOf(topology, target).some(({ service }) => service === 'app')
        ? `the image ${topology.app} has no clock that can be set; strike gate, controller or postgres`
        : null,
    ),
  holds: (layout, target) => servicesOf(layout, target).map(holdOn('clock')),

  detail: (_, spec) => ({ target: spec.target, byMs: spec.by }),

  inject(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    return between(world, () => write(world, target, byMs))
  },

  async prove(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    const seen: string[] = []
    for (const each of servicesOf(world.topology, target)) seen.push(await proveSkew(world, each, byMs))
    return `${seen.join(', ')}; the monotonic clock is the kernel's`
  },

  async lookCloser(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    // One that does not run shows no time; it reads the file when it does.
    const running = (await factsOf(world, servicesOf(world.topology, target))).filter(
      (each) => each.state === 'running',
    )
    for (const each of running) {
      const seen = await skewsOf(world, each)
      if (!seen.every((one) => isNear(one, byMs, byMs)))
        return `the wall clock of ${each.label} is at ${seen.map(seconds).join(' and ')}`
    }
    return null
  },

  heal(world, entry) {
    return write(world, skewDetail.parse(entry.detail).target, 0)
  },

  async isHealed(world, entry) {
    const { target, byMs } = skewDetail.parse(entry.detail)
    // One that does not run reads the file when it does.
    const running = (await factsOf(world, servicesOf(world.topology, target))).filter(
      (each) => each.state === 'running',
    )
    for (const each of running) {
      const seen = await skewsOf(world, each).catch(() => [])
      if (seen.length === 0 || !seen.every((one) => isNear(one, 0, byMs))) return null
    }
    return `${target}: the wall clock is right${running.length === 0 ? ' as soon as it runs' : ''}`
  },
}
