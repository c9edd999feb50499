// Sends SIGKILL to the postmaster of every data set in a region. The agents keep running and detect the crash.
import { z } from 'zod'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { pollFor } from '#util/wait.ts'
import { regionName } from '#schema/topology/sites.ts'
import { type Fault, FaultUnproven, NothingToBreak, readClockOffset } from '#stacks/plugin.ts'
import { regionTarget } from '#schema/faults/faults.ts'
import { regionOf } from '#schema/faults/fault-target.ts'
import { queryAgent } from '../control/view-world.ts'
import { dataSetViews } from '../control/data-set-view.ts'
import { dormantTargets } from '../control/sizes.ts'
import { checkPostgresRecovered } from './stores.ts'

/** How long to wait for a postmaster. None runs during a rewind or base backup, or while an incomplete node has no primary. */
const postmasterWithinMs = { required: 15_000, optional: 3000 }

const crashDetail = z.object({
  region: regionName,
  waitMs: z.number().default(postmasterWithinMs.required),
})

// Runs inside the container. Waits for a postmaster (a postgres process without a postgres parent), kills all of them, and
// prints the monotonic time before and after. That interval is much narrower than the duration of the Docker exec call.
const killPostmaster = (withinMs: number): string => `
const fs = require('node:fs')
const comm = (pid) => { try { return fs.readFileSync('/proc/' + pid + '/comm', 'utf8').trim() } catch { return '' } }
const parent = (pid) => {
  try { return fs.readFileSync('/proc/' + pid + '/stat', 'utf8').replace(/^.*\\) /s, '').split(' ')[1] } catch { return null }
}
const find = () => fs.readdirSync('/proc').filter((name) => /^\\d+$/.test(name))
  .filter((pid) => comm(pid) === 'postgres' && parent(pid) !== null && comm(parent(pid)) !== 'postgres')
const deadline = performance.now() + ${withinMs}
let postmasters = find()
while (postmasters.length === 0 && performance.now() < deadline) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
  postmasters = find()
}
if (postmasters.length === 0) { console.error('no postmaster ran for ${withinMs / 1000} s'); process.exit(${noPostmasterExitCode}) }
const first = process.hrtime.bigint()
for (const pid of postmasters) process.kill(Number(pid), 'SIGKILL')
const last = process.hrtime.bigint()
console.log(JSON.stringify({ firstNs: String(first), lastNs: String(last) }))
`
const noPostmasterExitCode = 3
/** The kernel notifies the agent immediately, but a busy machine may delay it. */
const verifyTimeoutMs = 5000
const killed = z.object({ firstNs: z.string(), lastNs: z.string() })

const options = {
  optional: z.boolean().default(false).meta({
    description:
      'Skip the fault if Postgres is not running, and do not wait for it to restart. Useful in combination with other faults.',
  }),
}

export const postgresCrash: Fault<ReferenceTopology, typeof options> = {
  kind: 'postgres-crash',
  target: regionTarget,
  options,
  examples: [{ target: 'region b' }],
  summary: "kill a region's postmaster; its agent detects the crash and restarts it as a standby",
  touches: (topology, spec) => [`postgres.${regionOf(topology, spec.target)}`],
  affectedRegions: (topology, target) => [regionOf(topology, target)],
  isOptional: (spec) => spec.optional,

  detail: (topology, spec) => ({
    region: regionOf(topology, spec.target),
    waitMs: spec.optional ? postmasterWithinMs.optional : postmasterWithinMs.required,
  }),

  async inject(world, entry) {
    const { region, waitMs } = crashDetail.parse(entry.detail)
    const { offsetNs, errorNs } = await readClockOffset(world, `postgres.${region}`)
    let output = ''
    const outer = await world.wan.time(async () => {
      const argv = ['node', '-e', killPostmaster(waitMs)]
      const { exitCode, stdout, stderr } = await world.exec({ site: region, service: 'postgres' }, argv)
      const message = `could not kill the postmaster in region ${region}: ${stderr.trim()}`
      if (exitCode === noPostmasterExitCode) throw new NothingToBreak(message)
      if (exitCode !== 0) throw new FaultUnproven(message)
      output = stdout
    })
    const inner = killed.parse(JSON.parse(output))
    const firstNs = BigInt(inner.firstNs) - offsetNs - errorNs
    const lastNs = BigInt(inner.lastNs) - offsetNs + errorNs
    // Distrust times outside the outer interval: a wrong clock offset would corrupt all metrics.
    return firstNs >= outer.firstNs && lastNs <= outer.lastNs ? { firstNs, lastNs } : outer
  },

  async prove(world, entry) {
    const { region } = crashDetail.parse(entry.detail)
    const proof = await pollFor(async () => {
      const statuses = await Promise.all(dataSetViews(world).map((view) => queryAgent(view, region, 3000)))
      const states = [...new Set(statuses.map(({ state }) => state))]
      return !states.includes('primary') && `the agent of region ${region} is running and reports ${states.join(', ')}`
    }, verifyTimeoutMs)
    if (proof !== null) return proof
    throw new FaultUnproven(
      `the agent of region ${region} still reports a primary ${verifyTimeoutMs / 1000} s after kill -9`,
    )
  },

  async heal() {
    // The agent restarts Postgres as a standby automatically.
  },

  async isHealed(world, entry) {
    return checkPostgresRecovered(world, crashDetail.parse(entry.detail).region)
  },

  generate(random, topology) {
    const region = random.pickFavoring(topology.home, topology.regions)
    const isDormant = dormantTargets(topology, [region]).some(({ service }) => service === 'postgres')
    if (isDormant && region !== topology.home) return null
    // Optional, because a node with an interrupted rebuild has no postmaster to kill.
    const spec = { kind: 'postgres-crash', target: `region ${region}`, optional: true }
    return { spec, lastsMs: random.between(500, 4000, 500) }
  },
}
