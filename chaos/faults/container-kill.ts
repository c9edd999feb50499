import { z } from 'zod'
import type { Topology } from '#schema/topology/topology.ts'
import { claimOn, describeClaims, noClaims, unclaimedTargets } from '#schema/faults/claims.ts'
import { containerFaultStatus } from '#schema/faults/fault-status.ts'
import { targetName } from '#schema/topology/service.ts'
import {
  checkContainersRunning,
  inspectContainers,
  isInForce,
  requireReplaceable,
  startStoppedContainers,
} from '../proof/containers.ts'
import { type Fault, FaultUnproven } from '../fault.ts'
import { containersOf, regionsOfServices, servicesOf, targetableServices } from '../proof/targets.ts'

const killDetail = z.object({ signal: z.enum(['kill', 'stop']), replace: z.boolean().optional() })

const options = {
  signal: z
    .enum(['kill', 'stop'])
    .default('kill')
    .meta({ description: '`kill` terminates the container immediately; `stop` lets it shut down gracefully.' }),
  replace: z.boolean().optional().meta({
    description:
      'The services return in new containers, as after a deployment. They keep their volumes and lose all other files. Only for compose stacks.',
  }),
  backlog: z.boolean().optional().meta({
    description:
      'Pause the workers for 2 s first, so that jobs are queued and running at the moment of the kill. With `wait-out`, the objective `app-recovery` then limits the recovery after the heal. Only for compose stacks.',
  }),
}

export const containerKill: Fault<Topology, typeof options> = {
  kind: 'container-kill',
  traits: { killsProcesses: true },
  options,
  offers: () => ({ Kill: {}, 'Stop gracefully': { signal: 'stop' } }),
  examples: [{ target: 'app.b, bridge.b' }, { target: 'controller.b, postgres.b', signal: 'stop' }],
  summary: 'kill containers (signal: kill) or stop them gracefully (signal: stop); healing restarts them',
  describe(_, { target, signal, replace, backlog }) {
    const files = replace ? 'only the volumes are preserved' : 'the disk is preserved'
    const effect =
      signal === 'kill'
        ? `${target}: killed immediately; connections are reset and ${files}`
        : `${target}: stopped gracefully, as for maintenance; ${files}`
    return backlog ? `${effect}; any workers are first paused for 2 s` : effect
  },
  validate(topology, { replace, backlog, target }) {
    const problem = { expected: 'expected services of a compose stack', found: target }
    if (backlog && topology.stack !== 'compose') return [{ key: 'backlog', ...problem }]
    if (replace && !servicesOf(topology, target).every(({ isWatched, pod }) => isWatched && pod))
      return [{ key: 'replace', ...problem }]
    return []
  },
  affectedRegions: regionsOfServices,
  claims: (topology, target) => servicesOf(topology, target).map(claimOn('dead')),

  async survey(world, { replace, target }) {
    if (replace) await requireReplaceable(world, servicesOf(world.topology, target))
    return {}
  },

  async inject(world, entry) {
    const { signal, replace } = killDetail.parse(entry.detail)
    const targets = servicesOf(world.topology, entry.target)
    const onset = await world.wan.time(() => (signal === 'kill' ? world.kill(targets) : world.stop(targets)))
    for (const target of replace ? targets : []) if (await isInForce(world, entry)) await world.replace(target)
    return onset
  },

  async prove(world, { target }) {
    const facts = await inspectContainers(world, servicesOf(world.topology, target))
    const alive = facts.filter(({ state }) => !['exited', 'dead', 'created'].includes(state))
    if (alive.length > 0)
      throw new FaultUnproven(
        `could not stop ${target}; still running: ${alive.map((container) => container.label).join(', ')}`,
      )
    return `${target}: no container is running`
  },

  endedIn: (topology, entry, snapshot) => containerFaultStatus(servicesOf(topology, entry.target), 'dead', snapshot),

  async heal(world, entry, claimOwners = noClaims) {
    await startStoppedContainers(world, servicesOf(world.topology, entry.target), claimOwners)
  },

  async isHealed(world, entry, claimOwners = noClaims) {
    const targets = servicesOf(world.topology, entry.target)
    const free = unclaimedTargets(targets, 'dead', claimOwners)
    if ((await checkContainersRunning(world, free)) !== null) return null
    const all = free.length === targets.length ? 'all containers are running' : 'all other containers are running'
    return `${entry.target}: ${all}${describeClaims(targets, 'dead', claimOwners)}`
  },

  generate(random, topology) {
    const local = containersOf(topology, random.pickFavoring(topology.home, topology.regions))
    const target = targetName(random.pick(local.length > 0 ? local : targetableServices(topology)))
    const signal = random.withProbability(0.75) ? 'kill' : 'stop'
    return { spec: { kind: 'container-kill', target, signal }, lastsMs: random.between(1000, 7000, 500) }
  },
  takesMs: { inject: 1000, heal: 1000 },
}
