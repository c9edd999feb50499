// The `reboot` option of `power-loss`: the heal starts only the services that Docker would start without an operator.
import { z } from 'zod'
import { claimOn, type ClaimOwners, noClaims, unclaimedTargets } from '#schema/faults/claims.ts'
import { includesTarget, type Service, type Target } from '#schema/topology/service.ts'
import type { Topology } from '#schema/topology/topology.ts'
import type { LedgerEntry } from '#schema/world/wan.ts'
import { readStackClaims } from '#world/registry.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import type { Fault } from '../fault.ts'
import { containersInState, inspectContainers, isInForce } from '../proof/containers.ts'
import { containersIn } from '../proof/targets.ts'

const key = 'reboot'
const description =
  'Imitate a reboot: the heal starts only the services with a restart policy, and ignores `depends_on`. With `clean`, the services are stopped gracefully, and with `hard` they are killed. Only for compose stacks.'

export const isReboot = ({ detail }: LedgerEntry): boolean => detail[key] !== undefined

function userServices(topology: Topology, target: string): readonly Service[] {
  return containersIn(topology, target).filter(({ restartPolicy }) => restartPolicy !== undefined)
}

/**
 * Finds the services that Docker would not restart. When it starts, it applies each policy to the last exit code
 * (`restore` in moby's daemon/daemon.go).
 */
async function findNotRestarted(world: ContainerWorld, { target }: LedgerEntry): Promise<readonly Service[]> {
  const services = unclaimedTargets(userServices(world.topology, target), 'dead', await readStackClaims(world))
  if (services.length === 0) return []
  const succeeded = (await containersInState(world, services, 'exited')).filter(({ exitCode }) => exitCode === 0)
  return services.filter((service) =>
    service.restartPolicy === 'on-failure' ? includesTarget(succeeded, service) : service.restartPolicy === 'no',
  )
}

/** Adds claims on the services, because a heal does not start a service that is claimed. */
function withClaimsOn(services: readonly Target[], claimOwners = noClaims): ClaimOwners {
  return new Map([...services.map((service) => [claimOn('dead')(service), 'the reboot'] as const), ...claimOwners])
}

export function withReboot(fault: Fault): Fault {
  return {
    ...fault,
    options: { ...fault.options, [key]: z.enum(['clean', 'hard']).optional().meta({ description }) },
    describe(_, spec) {
      if (spec[key] === undefined) return fault.summary
      const shutdown = spec[key] === 'clean' ? 'stop the services gracefully, then cut the power' : 'cut the power'
      return `${shutdown}; the heal starts only the services with a restart policy`
    },
    validate(topology, spec) {
      const errors = fault.validate!(topology, spec)
      if (spec[key] === undefined) return errors
      if (spec['permanent'] === true)
        return [{ key, expected: 'expected a region that returns', found: 'permanent: true' }]
      if (userServices(topology, spec.target).length > 0) return errors
      return [{ key, expected: 'expected services of a compose stack', found: spec.target }]
    },
    detail: (topology, spec) => ({ ...fault.detail!(topology, spec), [key]: spec[key] }),
    async inject(world, entry) {
      if (entry.detail[key] !== 'clean') return fault.inject(world, entry)
      const shutdown = await world.wan.time(() =>
        world.stop(userServices(world.topology, entry.target), undefined, 'docker'),
      )
      if (!(await isInForce(world, entry))) return shutdown
      return { ...(await fault.inject(world, entry)), firstNs: shutdown.firstNs }
    },
    async observe(world, entry, stage) {
      const evidence = await fault.observe!(world, entry, stage)
      if (stage !== 'proven') return evidence
      const services = (await findNotRestarted(world, entry)).map(({ service }) => service)
      if (isReboot(entry)) return { ...evidence, notRestarted: services }
      return services.length === 0 ? evidence : { ...evidence, withoutRestartPolicy: services }
    },
    async heal(world, entry, claimOwners) {
      const stopped = isReboot(entry) ? await findNotRestarted(world, entry) : []
      return fault.heal(world, entry, withClaimsOn(stopped, claimOwners))
    },
    async isHealed(world, entry, claimOwners) {
      if (!isReboot(entry)) return fault.isHealed(world, entry, claimOwners)
      // Repeating the heal would help a service that has exited again, which is up to its restart policy.
      const services = await inspectContainers(world, userServices(world.topology, entry.target))
      const always = userServices(world.topology, entry.target).filter(
        ({ restartPolicy }) => restartPolicy === 'always',
      )
      const stopped = services.filter(
        (facts) => facts.state === 'restarting' || (facts.state === 'exited' && !includesTarget(always, facts)),
      )
      return fault.isHealed(world, entry, withClaimsOn(stopped, claimOwners))
    },
  }
}
